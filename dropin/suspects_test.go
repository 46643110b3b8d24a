package memberlist

import (
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
)

// waker wakes a worker after joins and leaves, and only counts updates.
type waker struct {
	wake    chan struct{}
	updates atomic.Int32
}

func (w *waker) NotifyJoin(*Node)   { w.wake <- struct{}{} }
func (w *waker) NotifyLeave(*Node)  { w.wake <- struct{}{} }
func (w *waker) NotifyUpdate(*Node) { w.updates.Add(1) }

func countAlive(members []*Node) int {
	return len(slices.DeleteFunc(members, func(n *Node) bool { return n.State != StateAlive }))
}

func TestWorkerThatFiltersOnStateKeepsAPausedMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		start := func(name string, events EventDelegate, seeds ...string) *Memberlist {
			c := DefaultLANConfig()
			c.Name, c.Transport, c.Events, c.LogOutput = name, network.Transport(name), events, io.Discard
			m, err := Create(c)
			if err == nil {
				_, err = m.Join(seeds)
			}
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { m.Shutdown() })
			return m
		}
		events := &waker{wake: make(chan struct{}, 16)}
		a := start("a", events)
		seed := a.LocalNode().Address()
		start("b", nil, seed)
		start("paused", nil, seed)
		shards := ring.New(a, ring.Options{})
		time.Sleep(time.Minute)

		network.Pause("paused")
		for why, _ := a.Explain("paused"); why.State == StateAlive; why, _ = a.Explain("paused") {
			time.Sleep(100 * time.Millisecond)
		}
		start("new", nil, seed)
		time.Sleep(100 * time.Millisecond)
		kept := 0
		for len(events.wake) > 0 {
			<-events.wake
			kept = countAlive(a.Members())
		}
		subscribed, _ := a.Subscribe(t.Context())
		if n := countAlive(subscribed); kept != 4 || n != 4 {
			t.Errorf("of 4 members, the worker keeps %d, and a subscription %d", kept, n)
		}
		if owners := shards.Snapshot().Members(); len(owners) != 3 {
			t.Errorf("the ring does not avoid the suspect: %v", owners)
		}

		network.Resume("paused")
		time.Sleep(time.Minute)
		if n := events.updates.Load(); n != 0 || len(shards.Snapshot().Members()) != 4 {
			t.Errorf("after the refutation: %d updates, owners %v", n, shards.Snapshot().Members())
		}
	})
}

func TestCreateHidesSuspicionsUnlessTheProgramUndoesIt(t *testing.T) {
	undone := DefaultLANConfig()
	undone.HideSuspicions = false
	for c, want := range map[*Config]bool{{ProtocolVersion: 2}: true, undone: false} {
		c.Name, c.Transport, c.LogOutput = "a", new(MockNetwork).NewTransport("a"), io.Discard
		m, err := Create(c)
		if err != nil {
			t.Fatal(err)
		}
		m.Shutdown()
		if c.HideSuspicions != want {
			t.Errorf("HideSuspicions is %v, want %v", c.HideSuspicions, want)
		}
	}
}
