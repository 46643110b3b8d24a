package memberlist

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// tally adds up the events of a node, and complains when they do not fit together.
type tally struct {
	t     *testing.T
	pause func() // in each event
	mu    sync.Mutex
	there map[string]*Node
}

func (e *tally) NotifyJoin(n *Node)   { e.add("joined", n, false, true) }
func (e *tally) NotifyUpdate(n *Node) { e.add("changed", n, true, true) }
func (e *tally) NotifyLeave(n *Node)  { e.add("left", n, true, false) }

func (e *tally) add(what string, n *Node, before, after bool) {
	e.pause()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.there == nil {
		e.there = map[string]*Node{}
	}
	if (e.there[n.Name] != nil) != before {
		e.t.Errorf("%s %s, although it was there: %v", n.Name, what, !before)
	}
	if delete(e.there, n.Name); after {
		e.there[n.Name] = n
	}
}

// follow adds up a subscription.
func (e *tally) follow(ctx context.Context, m *Memberlist) {
	members, events := m.Subscribe(ctx)
	for _, n := range members {
		e.NotifyJoin(n)
	}
	for event, err := range events {
		switch {
		case err != nil:
			return
		case event.Event == NodeJoin:
			e.NotifyJoin(event.Node)
		case event.Event == NodeUpdate:
			e.NotifyUpdate(event.Node)
		case event.Event == NodeLeave:
			e.NotifyLeave(event.Node)
		}
	}
}

// check requires that the events add up to Members.
func (e *tally) check(m *Memberlist) {
	e.t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	members := m.Members()
	listed := map[string]bool{}
	for _, n := range members {
		if listed[n.Name] || e.there[n.Name] == nil {
			e.t.Errorf("Members has %s, twice: %v, which the events do not", n.Name, listed[n.Name])
		}
		listed[n.Name] = true
	}
	if len(members) != len(e.there) {
		e.t.Errorf("%d members, %d by the events", len(members), len(e.there))
	}
}

// X1: members join, change and leave while callbacks are fast, slow or blocked.
func TestEventsAddUpToMembersWhateverTheSpeedOfCallbacks(t *testing.T) {
	testkit.Slow(t)
	for seed := range testkit.Size[uint64](6, 2) {
		synctest.Test(t, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			c, _ := tapConfig("self")
			c.FlapHold, c.HealInterval, c.GossipToTheDeadTime = -1, -1, time.Second
			var pause atomic.Int64
			events := &tally{t: t, pause: func() { time.Sleep(time.Duration(pause.Load())) }}
			c.Events = events
			m := start(t, c)
			heard := &tally{t: t, pause: func() {}}
			go heard.follow(t.Context(), m)
			incarnation := make([]uint32, 2500)
			change := func(i int) {
				name := fmt.Sprint("m", i)
				switch what := rnd.IntN(6); what {
				case 0:
					m.feed(&swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Incarnation: incarnation[i], Node: []byte(name), From: []byte(name)}})
				case 1:
					m.feed(&swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Incarnation: incarnation[i], Node: []byte(name), From: []byte("x")}})
				default:
					incarnation[i]++
					a := testkit.Alive(name, incarnation[i], byte(i))
					a.Meta = []byte{byte(rnd.Uint32() % 2)}
					m.feed(alive(*a))
				}
			}
			for range 12 {
				pause.Store(int64([]time.Duration{0, time.Millisecond, 20 * time.Millisecond, time.Minute}[rnd.IntN(4)]))
				crowd := 1 + rnd.IntN(len(incarnation))
				hover := pause.Load() > 0 && rnd.IntN(2) == 0 // keep the backlog near the length at which merging begins
				for range rnd.IntN(3000) {
					change(rnd.IntN(crowd))
					for hover && m.eventBacklog() > swim.BacklogLong+rnd.IntN(10) {
						time.Sleep(time.Duration(pause.Load()))
					}
				}
				if n, most := m.eventBacklog(), swim.BacklogLong+len(incarnation); n > most {
					t.Errorf("%d events wait, at most %d", n, most)
				}
			}
			pause.Store(0)
			time.Sleep(time.Hour)
			synctest.Wait()
			events.check(m)
			heard.check(m)
			for _, r := range m.table() {
				if n := find(m, r.Node.Name); (n != nil) != (r.Node.State < StateDead) || n != nil && n != published(r.Node) {
					t.Errorf("Members has %+v, the newest record is %+v", n, r.Node)
				}
			}
			if n := m.eventBacklog(); n != 0 {
				t.Errorf("%d events wait in the end", n)
			}
		})
	}
}

// X12: round trip times do not wait in the queue of events if no PingDelegate is set.
func TestNothingWaitsThatNobodyWants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		a, _ := pair(t, func(i int, c *Config) {
			if i == 0 {
				c.Events = joinFunc(func(n *Node) {
					if n.Name == "b" {
						<-release
					}
				})
			}
		})
		time.Sleep(time.Minute) // a probes b once a second
		if n := a.eventBacklog(); n != 0 {
			t.Errorf("%d notices wait, although Config.Ping is nil", n)
		}
		close(release)
	})
}

// A ConflictDelegate or PingDelegate that blocks does not hold up Members.
func TestMembersChangeWhileAnotherDelegateBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var network MockNetwork
		c := testConfig(&network, "a")
		c.Ping = pongFunc(func() { <-release })
		a := start(t, c)
		join(t, start(t, testConfig(&network, "b")), a)
		time.Sleep(10 * time.Second) // a is inside NotifyPingComplete
		join(t, start(t, testConfig(&network, "c")), a)
		time.Sleep(time.Second)
		if n := a.NumMembers(); n != 3 || a.eventBacklog() == 0 {
			t.Errorf("%d members, %d notices wait", n, a.eventBacklog())
		}
		close(release)
	})
}

type pongFunc func()

func (f pongFunc) AckPayload() []byte                              { return nil }
func (f pongFunc) NotifyPingComplete(*Node, time.Duration, []byte) { f() }

// X13: Members shows a change before its event is in the channel. Programs rely on this when they
// rebuild a hash ring from Members at each event.
func TestMembersAreNeverBehindAChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan NodeEvent)
		var network MockNetwork
		c := testConfig(&network, "a")
		c.Events = struct{ *ChannelEventDelegate }{&ChannelEventDelegate{Ch: events}} // programs embed it, to add a VerdictDelegate for example
		ready := make(chan *Memberlist, 1)
		seen := make(chan string, 10)
		go func() {
			var m *Memberlist
			for e := range events {
				if m == nil {
					m = <-ready // Create returns after the first event
				}
				if listed := find(m, e.Node.Name) != nil; listed != (e.Event != NodeLeave) {
					t.Errorf("event %v of %s, in Members: %v", e.Event, e.Node, listed)
				}
				seen <- e.Node.Name
			}
		}()
		a := start(t, c)
		ready <- a
		b := start(t, testConfig(&network, "b"))
		join(t, b, a)
		time.Sleep(time.Second) // otherwise b may have left Members before its join is read
		b.Leave(0)
		time.Sleep(time.Second)
		if len(seen) != 3 {
			t.Errorf("%d events", len(seen))
		}
		a.Shutdown()
		close(events)
	})
}

func TestChannelEventDelegateKeepsOrderAndCopies(t *testing.T) {
	ch := make(chan NodeEvent, 3)
	d := &ChannelEventDelegate{Ch: ch}
	n := &Node{Name: "a", Meta: []byte("m")}
	d.NotifyJoin(n)
	d.NotifyUpdate(n)
	d.NotifyLeave(n)
	for _, want := range []NodeEventType{NodeJoin, NodeUpdate, NodeLeave} {
		got := <-ch
		if got.Event != want || got.Node.Name != "a" || got.Node == n {
			t.Errorf("got %+v, want event %d with a copy", got, want)
		}
		got.Node.Name = "mine"
	}
	if n.Name != "a" {
		t.Error("a receiver's change reached the published node")
	}
}

func TestChannelEventDelegateWaitsForTheReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch := make(chan NodeEvent)
		sent := false
		go func() {
			(&ChannelEventDelegate{Ch: ch}).NotifyJoin(&Node{})
			sent = true
		}()
		synctest.Wait()
		if sent {
			t.Error("the event was dropped")
		}
		<-ch
		synctest.Wait()
		if !sent {
			t.Error("the event is still being sent")
		}
	})
}

func TestNodeEventIsReadable(t *testing.T) {
	a, left := &Node{Name: "a", State: StateDead}, &Node{Name: "a", State: StateLeft}
	got := fmt.Sprint([]NodeEvent{{NodeJoin, a}, {NodeUpdate, a}, {NodeLeave, a}, {NodeLeave, left}, {}})
	if want := "[join a update a fail a leave a no event]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
