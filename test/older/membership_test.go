package older

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestJoinAndUpdate(t *testing.T) {
	bothLayers(t, func(c *cluster, actor, other *kind) {
		all := c.form(actor, other)
		all[0].setRole("città")
		synctest.Wait() // the originals time out if the timers of this instant finish the broadcast
		c.must(all[0].publishRole())
		c.awaitLists()
		time.Sleep(time.Minute) // probes and push/pulls change nothing, and log no warning
		c.expect("member-update "+all[0].name, 1, all...)
		for _, m := range all {
			c.expect("member-join "+m.name, 1, all...)
		}
	})
}

func TestLeave(t *testing.T) {
	bothLayers(t, func(c *cluster, actor, other *kind) {
		all := c.form(actor, other)
		c.leave(all[0])
		c.awaitListsWithin(3 * time.Second) // less than the suspicion timeout
		time.Sleep(time.Minute)
		c.expect("member-leave "+all[0].name, 1, all[1:]...)
		c.expect("member-failed "+all[0].name, 0, all[1:]...)
		c.expect("member-join "+all[0].name, 1, all[1:]...)
	})
}

func TestCrashAndRestart(t *testing.T) {
	bothLayers(t, func(c *cluster, actor, other *kind) {
		all := c.form(actor, other)
		c.stop(all[0])
		c.awaitLists()
		event := "member-leave "
		if _, ok := all[0].library.(serfLibrary); ok {
			event = "member-failed "
		}
		c.expect(event+all[0].name, 1, all[1:]...)
		c.add(actor, all[0].name)
		c.awaitLists()
	})
}

func TestRolloutAndRollback(t *testing.T) {
	for name, p := range protections {
		run(t, "memberlist/"+name, p, func(c *cluster) { c.rollOutAndBack(oldListKind, ourListKind) })
		run(t, "serf/"+name, p, func(c *cluster) { c.rollOutAndBack(oldSerfKind, ourSerfKind) })
	}
}

// rollOutAndBack replaces each member twice, under its name and at its address.
func (c *cluster) rollOutAndBack(old, ours *kind) {
	c.form(old)
	for _, next := range []*kind{ours, old} {
		for range size {
			m := c.running[0]
			c.leave(m)
			time.Sleep(2 * time.Second)
			c.add(next, m.name)
			c.awaitLists()
			time.Sleep(spread)
		}
	}
}
