package serfvs

import (
	"fmt"
	"maps"
	"path/filepath"
	"testing"
	"time"
)

func TestTagsSpread(t *testing.T) {
	bothWays(t, func(c *cluster, actor, other *kind) {
		all := c.form(few, settings{tags: map[string]string{"role": "web"}}, actor, other)
		for i, tags := range []map[string]string{{"role": "db", "città": "", "long": fmt.Sprintf("%300d", 1)}, {}} {
			c.must(all[0].SetTags(tags))
			c.await("the tags", func(m *member) bool { return maps.Equal(m.view()[all[0].name].tags, tags) })
			c.expect("member-update "+all[0].name, i+1, all...)
		}
	})
}

// leave lets m leave. No member may take that for a failure, not even for a moment.
func (c *cluster) leave(m *member) {
	c.t.Helper()
	c.must(m.Leave())
	m.closing.Store(true)
	c.must(m.Shutdown())
	c.awaitStatus(m, "left")
	c.expect("member-leave "+m.name, 1, c.running()...)
	c.expect("member-failed "+m.name, 0, c.running()...)
}

func TestLeaveIsNoFailure(t *testing.T) {
	for _, n := range []int{2, few, 30} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			bothWays(t, func(c *cluster, actor, other *kind) {
				// The seed stays, because a node of this library that is alone warns that its seed
				// does not answer.
				//
				// A member of Serf reports a failure if the intent comes late or never. Among 30 that happens after
				// about one leave in 1,000, so they send more often. A push/pull during the leave can have the
				// same effect, but the first one is not due yet.
				m := c.form(n, settings{thorough: n > few}, other, actor)[1]
				c.leave(m)
				time.Sleep(time.Minute)
				c.awaitStatus(m, "left")
			})
		})
	}
}

func TestMemberReturnsAfterLeave(t *testing.T) {
	bothWays(t, func(c *cluster, actor, other *kind) {
		all := c.form(few, settings{}, actor, other)
		c.leave(all[0])
		time.Sleep(spread)
		c.troubled.Store(true) // the member refutes its own leave
		m := c.start(actor, all[0].name, settings{})
		c.join(m, all[1], false)
		time.Sleep(patience)
		c.awaitStatus(m, "alive")
	})
}

func TestCrashIsFailure(t *testing.T) {
	bothWays(t, func(c *cluster, actor, other *kind) {
		all := c.form(few, settings{}, actor, other)
		c.crash(all[0])
		c.awaitStatus(all[0], "failed")
		c.expect("member-failed "+all[0].name, 1, all[1:]...)
		c.expect("member-leave "+all[0].name, 0, all[1:]...)
		c.awaitStatus(c.start(actor, all[0].name, settings{}), "alive") // the others reconnect
	})
}

func TestForceLeaveAndPrune(t *testing.T) {
	bothWays(t, func(c *cluster, actor, other *kind) {
		all := c.form(few+1, settings{}, actor, other)
		rest, forced, pruned := all[:3], all[3], all[4]
		for _, m := range all[3:] {
			c.crash(m)
			c.awaitStatus(m, "failed")
		}
		time.Sleep(time.Minute) // until no gossip goes to the dead
		c.must(all[0].RemoveFailedNode(forced.name))
		c.must(all[0].RemoveFailedNodePrune(pruned.name))
		time.Sleep(patience)
		c.awaitStatus(forced, "left")
		c.awaitStatus(pruned, erased)
		c.expect("member-leave "+forced.name, 1, rest...)
		c.expect("member-reap "+pruned.name, 1, rest...)
	})
}

func TestLivingMemberRefutesForceLeave(t *testing.T) {
	bothWays(t, func(c *cluster, actor, other *kind) {
		all := c.form(few, settings{noPushPull: true}, actor, other)
		c.must(all[0].RemoveFailedNode(all[1].name))
		time.Sleep(spread)
		c.awaitStatus(all[1], "alive")
		c.expect("member-leave "+all[1].name, 0, all...)
		c.crash(all[1])
		c.awaitStatus(all[1], "failed")
	})
}

func TestOtherKindRejoinsFromSnapshot(t *testing.T) {
	bothWays(t, func(c *cluster, writer, reader *kind) {
		seed := c.form(2, settings{}, writer, reader)[0]
		s := settings{snapshot: filepath.Join(c.t.TempDir(), "snapshot")}
		m := c.start(writer, "restarts", s)
		c.join(m, seed, false)
		c.must(seed.UserEvent("deploy", []byte("before"), false))
		time.Sleep(spread)
		c.expect("event deploy before", 1, m)
		c.crash(m)
		c.awaitStatus(m, "failed")
		c.must(seed.RemoveFailedNode(m.name)) // so that the others do not reconnect
		c.must(seed.UserEvent("deploy", []byte("meanwhile"), false))
		time.Sleep(time.Minute)

		c.troubled.Store(false)
		c.mayRefute.Store(reader == theirs) // a seed of ours sends it the former leave message
		m = c.start(reader, m.name, s)
		time.Sleep(time.Second)
		if view := m.view(); len(view) != 3 {
			c.t.Fatalf("after the restart: %v", view)
		}
		c.awaitStatus(m, "alive")
		c.expect("event deploy before", 0, m)
		c.expect("event deploy meanwhile", 1, m)
	})
}

func TestOwnerOfNameSurvivesConflict(t *testing.T) {
	// The namesake joins the owner, a member of the namesake's kind, or another member of the owner's kind.
	for seed := range 3 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			bothWays(t, func(c *cluster, actor, other *kind) {
				all := c.form(few, settings{}, other, actor)
				owner := all[0]
				c.troubled.Store(true)
				namesake := c.start(actor, owner.name, settings{})
				namesake.Join([]string{all[seed].transport.Addr()}, false) // may report the conflict
				time.Sleep(patience)
				if owner.stopped() || !namesake.stopped() {
					c.t.Fatalf("stopped: owner %v, namesake %v", owner.stopped(), namesake.stopped())
				}
				c.await("the owner", func(m *member) bool {
					e := m.view()[owner.name]
					return e.status == "alive" && e.ip == owner.transport.AddrPort().Addr().String()
				})
				c.expect("member-failed "+owner.name, 0, all...)
			})
		})
	}
}
