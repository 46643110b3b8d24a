package memberlist

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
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

func (e *tally) NotifyJoin(n *Node) { e.add("joined", n, false, true) }

func (e *tally) NotifyUpdate(n *Node) { e.add("changed", n, true, true) }

func (e *tally) NotifyLeave(n *Node) { e.add("left", n, true, false) }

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

func TestUserDataFromStreamsIsBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		c.Delegate = &userDelegate{}
		w := &logLines{}
		c.Logger.SetOutput(w)
		m := start(t, c)
		var kept []func()
		for range 20 {
			if f := m.keepForUser(wire.MaxUserState, func() {}); f != nil {
				kept = append(kept, f)
			}
		}
		if n := userDataMax / wire.MaxUserState; len(kept) != n {
			t.Errorf("%d user states wait, expected %d", len(kept), n)
		}
		if text := w.text(); !strings.Contains(text, "Dropping 20971520 bytes of user data") {
			t.Errorf("log:\n%s", text)
		}
		for _, f := range kept {
			f()
		}
		if n := m.userData.waiting.Load(); n != 0 {
			t.Errorf("%d bytes wait in the end", n)
		}
		if m.keepForUser(2*userDataMax, func() {}) == nil {
			t.Error("large user data was dropped although no other data waited")
		}
	})
}

// follow reads a subscription into the returned slice, which the caller may read after
// synctest.Wait: the members, then the events, then the error.
func follow(ctx context.Context, m *Memberlist) *[]string {
	members, events := m.Subscribe(ctx)
	got := new([]string)
	for _, n := range members {
		*got = append(*got, n.Name)
	}
	go func() {
		for e, err := range events {
			if err != nil {
				*got = append(*got, err.Error())
				continue
			}
			*got = append(*got, fmt.Sprint([]string{"+", "-", "="}[e.Event], e.Node))
		}
	}()
	return got
}

func TestSubscriptionEndsWithItsContextOrItsLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		m := start(t, c)
		ctx, cancel := context.WithCancelCause(t.Context())
		waiting := follow(ctx, m)
		_, never := m.Subscribe(ctx)
		_, left := m.Subscribe(t.Context())
		m.feed(alive(friend))
		for range left {
			break
		}
		for e, err := range left {
			if err != errLoopedBefore {
				t.Errorf("the second loop gets %v, %v", e, err)
			}
		}
		synctest.Wait()
		gone := errors.New("gone")
		cancel(gone)
		synctest.Wait()
		if want := []string{"a", "+friend", "gone"}; !slices.Equal(*waiting, want) {
			t.Errorf("got %q, expected %q", *waiting, want)
		}
		if n := len(m.events.subscriptions); n != 0 {
			t.Errorf("%d subscriptions are left", n)
		}
		for e, err := range never {
			if err != gone {
				t.Errorf("after the end of its context, a loop gets %v, %v", e, err)
			}
		}
	})
}

func TestSlowSubscriptionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		m := start(t, c)
		_, events := m.Subscribe(t.Context())
		const crowd = 3 * subscriptionBacklog
		for i := range crowd { // everybody joins at once
			m.feed(alive(*testkit.Alive(fmt.Sprint("m", i), 1, 9)))
		}
		if n := len(m.events.subscriptions); n != 1 {
			t.Fatal("the subscription has ended only because many members joined")
		}
		for i := range uint32(2 * subscriptionBacklog) { // one member changes again and again
			a := testkit.Alive("m0", i+2, 9)
			a.Meta = fmt.Append(nil, i)
			m.feed(alive(*a))
		}
		if n := len(m.events.subscriptions); n != 0 {
			t.Error("events wait without a bound")
		}
		for e, err := range events {
			if err != ErrFellBehind {
				t.Errorf("got %v, %v", e, err)
			}
		}
		if members, _ := m.Subscribe(t.Context()); len(members) != crowd+1 {
			t.Errorf("a new subscription begins with %d members, expected %d", len(members), crowd+1)
		}
	})
}
