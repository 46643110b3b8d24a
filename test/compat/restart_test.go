package compat

import (
	"fmt"
	"testing"
	"time"
)

// A member restarts just after its seed has reaped it. Another member has learned of its end late,
// and still lists the former process as gone.
func TestRestartJustAfterReaping(t *testing.T) {
	for _, size := range []int{3, 8, 40} {
		for _, joiner := range []kind{ours, theirs} {
			t.Run(fmt.Sprintf("%d members/joiner is %v", size, joiner), func(t *testing.T) {
				bubble(t, func(t *testing.T) { restartAfterReaping(t, size, joiner) })
			})
		}
	}
}

func restartAfterReaping(t *testing.T, size int, joiner kind) {
	c := newCluster(t, newMemory(), modes[0], fakePace, proportion{ours: size - 1, first: ours})
	defer c.close()
	c.start()
	seed, late := c.nodes[0], c.nodes[1]
	s := c.setup("restarts", false)
	old := c.add(joiner, s)
	c.joinFirst(c.nodes[1:]...)
	c.eventually(10*c.unit, "join", agree(c.nodes))
	c.wait(3 * c.unit)

	for _, n := range c.nodes {
		c.medium.cut(late, n)
	}
	if err := old.leave(5 * time.Second); err != nil {
		t.Fatal("Leave:", err)
	}
	old.shutdown()
	c.remove(old)
	c.eventually(c.unit, "leave", func() string { return seed.members()[s.name] })
	left := time.Now()
	c.wait(3 * time.Second)
	c.medium.heal()
	c.wait(time.Until(left.Add(c.pace.gossipToDead + time.Second)))

	since := c.marks()
	again := c.add(joiner, s)
	c.joinFirst(again)
	c.wait(10 * time.Millisecond)
	if lines := again.book().logSince(mark{}, "Refuting a dead message"); len(lines) != 1 {
		t.Errorf("the joiner has logged %q, want one refutation of its former leave message", lines)
	}
	c.eventually(2*time.Second, "restart", agree(c.nodes))
	c.wait(3 * c.unit)
	if why := c.nobodyLeft(since); why != "" {
		t.Error(why)
	}
}
