package memberlist

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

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

func TestSubscriptionBeginsWithTheMembersAndMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a := start(t, testConfig(&network, "a"))
		early := follow(t.Context(), a)
		d := &userDelegate{}
		cb := testConfig(&network, "b")
		cb.Delegate = d
		b := start(t, cb)
		join(t, b, a)
		synctest.Wait()
		late := follow(t.Context(), a)
		d.setMeta("new")
		b.UpdateNode(time.Minute)
		b.Leave(time.Minute)
		time.Sleep(time.Minute) // until a believes the goodbye
		a.Leave(time.Minute)
		a.Shutdown()
		synctest.Wait()
		slices.Sort((*late)[:2])
		for got, want := range map[*[]string][]string{
			early: {"a", "+b", "=b", "-b", "-a", ErrShutdown.Error()},
			late:  {"a", "b", "=b", "-b", "-a", ErrShutdown.Error()},
		} {
			if !slices.Equal(*got, want) {
				t.Errorf("got %q, expected %q", *got, want)
			}
		}
		got := follow(t.Context(), a)
		synctest.Wait()
		if want := []string{ErrShutdown.Error()}; !slices.Equal(*got, want) {
			t.Errorf("after Shutdown: got %q, expected %q", *got, want)
		}
	})
}

// Inside NotifyJoin the list does not hold the new member yet. So its join is the subscription's first event.
func TestSubscribeInsideACallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		var m *Memberlist
		var got *[]string
		c.Events = joinFunc(func(n *Node) {
			if n.Name == "friend" {
				got = follow(t.Context(), m)
				synctest.Wait()
				if len(*got) != 1 {
					t.Errorf("before NotifyJoin returns: %q", *got)
				}
			}
		})
		m = start(t, c)
		m.feed(alive(friend))
		time.Sleep(time.Second) // lets the callback call synctest.Wait first
		synctest.Wait()
		if want := []string{"a", "+friend"}; !slices.Equal(*got, want) {
			t.Errorf("got %q, expected %q", *got, want)
		}
	})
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
