package nodetest_test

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
	"github.com/swimguard/memberlist/internal/wire"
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

func TestSlowFollowerGetsTheNewestList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("self")
		m := nodetest.Start(t, c)
		peer := nodetest.CrowdMember(0, 1)
		steps := []func(){
			func() {
				for i := range 200 {
					nodetest.Feed(m, nodetest.Alive(nodetest.CrowdMember(i, 1)))
				}
			},
			func() { nodetest.Tell(m, wire.Suspect{Incarnation: 1, Node: peer.Node, From: []byte("other")}) },
			func() { nodetest.Feed(m, nodetest.Alive(nodetest.CrowdMember(0, 2))) },
			func() { m.Shutdown() },
			func() {},
		}
		var got []string
		for members, err := range m.FollowMembers(t.Context()) {
			steps[len(got)]()
			suspects := slices.ContainsFunc(members, func(n *memberlist.Node) bool { return n.State == memberlist.StateSuspect })
			got = append(got, fmt.Sprint(len(members), suspects, err == memberlist.ErrShutdown))
		}
		if want := []string{"1 false false", "201 false false", "201 true false", "201 false false", "0 false true"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}
