package view_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// startAndJoinLater starts a member whose Join comes after its Start.
func (c *cluster) startAndJoinLater(name string, pause time.Duration) *member {
	lc := c.listConfig(name)
	m := c.startGroup(c.create(lc), lc, c.conf)
	time.Sleep(pause)
	_, err := m.list.Join([]string{c.members[0].transport.Addr()})
	c.check(err)
	return m
}

func TestLoneMemberWaitsForItsJoin(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		c.boot(1)
		defer c.keepsEpoch()()
		c.startAndJoinLater("new", 20*ms)
		c.within(time.Second, "one group", c.whole)
	})
}

func TestOneReplicaWithARoster(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		var pods atomic.Value
		c.conf.Roster = func(context.Context) ([]string, error) { return pods.Load().([]string), nil }
		pods.Store([]string{"old"})
		old := c.start("old")
		c.within(10*time.Second, "a leader", c.whole)

		sameEpoch := c.keepsEpoch()
		pods.Store([]string{"old", "new"})
		m := c.startAndJoinLater("new", 8*time.Second)
		c.within(time.Second, "one group", c.whole)
		sameEpoch()

		c.silence(old)
		time.Sleep(time.Minute)
		if !slices.Equal(m.Status().WaitsFor, []string{"old"}) {
			c.Errorf("WaitsFor = %q, want only old; status: %+v", m.Status().WaitsFor, m.Status())
		}
		pods.Store([]string{"new"})
		c.within(10*time.Second, "the recovery", c.whole)
	})
}

func TestBrokenRosterShowsAndDisturbsNothing(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		c.conf.Roster = func(context.Context) ([]string, error) { return nil, errors.New("forbidden") }
		failing := c.start("failing")
		c.conf.Roster = func(context.Context) ([]string, error) { <-c.Context().Done(); return nil, nil }
		hanging := c.start("hanging")
		time.Sleep(time.Minute)
		if !c.whole() {
			c.Errorf("the group has no agreed view with all leases:\n%s", c.log.String())
		}
		if failing.Status().RosterError == "" || hanging.Status().RosterError == "" {
			c.Errorf("RosterError = %q for a failing roster and %q for a hanging one, want both set", failing.Status().RosterError, hanging.Status().RosterError)
		}
		if !c.logged("forbidden") {
			c.Errorf("the log lacks the roster's error, forbidden:\n%s", c.log.String())
		}
		if !c.logged("does not mean that the quorum is lost") {
			c.Error("the warning reads like a lost quorum")
		}
		c.check(hanging.Shutdown())
	})
}
