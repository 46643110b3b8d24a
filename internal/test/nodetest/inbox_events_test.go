package nodetest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// tally adds up the events of a node, and complains when they do not fit together.
type tally struct {
	t     *testing.T
	pause func() // in each event
	mu    sync.Mutex
	there map[string]*memberlist.Node
}

func (e *tally) NotifyJoin(n *memberlist.Node) { e.add("joined", n, false, true) }

func (e *tally) NotifyUpdate(n *memberlist.Node) { e.add("changed", n, true, true) }

func (e *tally) NotifyLeave(n *memberlist.Node) { e.add("left", n, true, false) }

func (e *tally) add(what string, n *memberlist.Node, before, after bool) {
	e.pause()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.there == nil {
		e.there = map[string]*memberlist.Node{}
	}
	if (e.there[n.Name] != nil) != before {
		e.t.Errorf("%s %s, although it was there: %v", n.Name, what, !before)
	}
	delete(e.there, n.Name)
	if after {
		e.there[n.Name] = n
	}
}

// follow adds up a subscription.
func (e *tally) follow(ctx context.Context, m *memberlist.Memberlist) {
	members, events := m.Subscribe(ctx)
	for _, n := range members {
		e.NotifyJoin(n)
	}
	for event, err := range events {
		switch {
		case err != nil:
			return
		case event.Event == memberlist.NodeJoin:
			e.NotifyJoin(event.Node)
		case event.Event == memberlist.NodeUpdate:
			e.NotifyUpdate(event.Node)
		case event.Event == memberlist.NodeLeave:
			e.NotifyLeave(event.Node)
		}
	}
}

// check requires that the events add up to Members.
func (e *tally) check(m *memberlist.Memberlist) {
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
	for seed := range testkit.Sample(t, testkit.Size[uint64](6, 2), 1) {
		synctest.Test(t, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			c, _ := nodetest.TapConfig("self")
			c.FlapHold, c.HealInterval, c.GossipToTheDeadTime = -1, -1, time.Second
			var pause atomic.Int64
			events := &tally{t: t, pause: func() { time.Sleep(time.Duration(pause.Load())) }}
			c.Events = events
			m := nodetest.Start(t, c)
			b := nodetest.PartOf[inbox.Inbox](m)
			heard := &tally{t: t, pause: func() {}}
			go heard.follow(t.Context(), m)
			incarnation := make([]uint32, 2500)
			change := func(i int) {
				name := fmt.Sprint("m", i)
				switch what := rnd.IntN(6); what {
				case 0:
					nodetest.Feed(m, &swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Incarnation: incarnation[i], Node: []byte(name), From: []byte(name)}})
				case 1:
					nodetest.Feed(m, &swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Incarnation: incarnation[i], Node: []byte(name), From: []byte("x")}})
				default:
					incarnation[i]++
					a := testkit.Alive(name, incarnation[i], byte(i))
					a.Meta = []byte{byte(rnd.Uint32() % 2)}
					nodetest.Feed(m, nodetest.Alive(*a))
				}
			}
			for range 12 {
				pause.Store(int64([]time.Duration{0, time.Millisecond, 20 * time.Millisecond, time.Minute}[rnd.IntN(4)]))
				crowd := 1 + rnd.IntN(len(incarnation))
				hover := pause.Load() > 0 && rnd.IntN(2) == 0 // keep the backlog near the length at which merging begins
				for range rnd.IntN(3000) {
					change(rnd.IntN(crowd))
					for hover && b.Backlog() > swim.BacklogLong+rnd.IntN(10) {
						time.Sleep(time.Duration(pause.Load()))
					}
				}
				if n, most := b.Backlog(), swim.BacklogLong+len(incarnation); n > most {
					t.Errorf("%d events wait, at most %d", n, most)
				}
			}
			pause.Store(0)
			time.Sleep(time.Hour)
			synctest.Wait()
			events.check(m)
			heard.check(m)
			for _, r := range nodetest.Table(m) {
				if n := nodetest.Find(m, r.Node.Name); (n != nil) != (r.Node.State < memberlist.StateDead) || n != nil && n != (*memberlist.Node)(&r.Node.Node) {
					t.Errorf("Members has %+v, the newest record is %+v", n, r.Node)
				}
			}
			if n := b.Backlog(); n != 0 {
				t.Errorf("%d events wait in the end", n)
			}
		})
	}
}
