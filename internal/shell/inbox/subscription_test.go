package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSubscriptionEndsWithItsContextOrItsLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		m := nodetest.Start(t, c)
		b := nodetest.PartOf[inbox.Inbox](m)
		ctx, cancel := context.WithCancelCause(t.Context())
		waiting := nodetest.Follow(ctx, m)
		_, never := m.Subscribe(ctx)
		_, left := m.Subscribe(t.Context())
		nodetest.Feed(m, nodetest.Alive(nodetest.Friend))
		for range left {
			break
		}
		for e, err := range left {
			if err != inbox.ErrLoopedBefore {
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
		if n := b.Subscriptions(); n != 0 {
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
		c, _ := nodetest.TapConfig("a")
		m := nodetest.Start(t, c)
		b := nodetest.PartOf[inbox.Inbox](m)
		_, events := m.Subscribe(t.Context())
		const crowd = 3 * inbox.SubscriptionBacklog
		for i := range crowd { // everybody joins at once
			nodetest.Feed(m, nodetest.Alive(*testkit.Alive(fmt.Sprint("m", i), 1, 9)))
		}
		if n := b.Subscriptions(); n != 1 {
			t.Fatal("the subscription has ended only because many members joined")
		}
		for i := range uint32(2 * inbox.SubscriptionBacklog) { // one member changes again and again
			a := testkit.Alive("m0", i+2, 9)
			a.Meta = fmt.Append(nil, i)
			nodetest.Feed(m, nodetest.Alive(*a))
		}
		if n := b.Subscriptions(); n != 0 {
			t.Error("events wait without a bound")
		}
		for e, err := range events {
			if err != memberlist.ErrFellBehind {
				t.Errorf("got %v, %v", e, err)
			}
		}
		if members, _ := m.Subscribe(t.Context()); len(members) != crowd+1 {
			t.Errorf("a new subscription begins with %d members, expected %d", len(members), crowd+1)
		}
	})
}
