//go:build !race

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// frozenInRollout returns a cluster whose first node has just woken from a pause. Meanwhile half of
// the others were replaced under new names. Each updated its metadata and then drained for that
// long before it left. The first update came just before the pause. One more member joined early in
// the pause, and left again.
func frozenInRollout(size int, seed uint64, pause, drains time.Duration) *Cluster {
	replaced := size / 2
	c := New(Options{Nodes: size + replaced + 1, Absent: replaced + 1, Seed: seed, Link: LocalLink, Warm: true})
	c.Run(20 * time.Second)
	frozen, seedNode, visitor := c.Nodes[0], c.Nodes[size-1], c.Nodes[size+replaced]
	for i, old := range c.Nodes[1 : 1+replaced] {
		begins := time.Duration(i) * 10 * time.Second / time.Duration(replaced)
		c.After(begins, func() { c.updateMeta(old, 8) })
		c.After(begins+drains, func() {
			c.leave(old)
			c.start(c.Nodes[size+i])
			c.join(c.Nodes[size+i], seedNode)
		})
	}
	c.Run(100 * time.Millisecond)
	c.Net.Pause(frozen.i, true)
	c.start(visitor)
	c.join(visitor, seedNode)
	c.After(8*time.Second, func() { c.leave(visitor) })
	c.Run(time.Second)
	waiting := c.statesOf(seedNode)
	c.Run(pause - time.Second)
	c.Net.Resume(frozen.i)
	// The simulator forgets a connection whose dialer has given up, but a real socket keeps it.
	c.After(time.Millisecond, func() {
		c.merge(frozen, seedNode.addr().Addr(), seedNode.addr(), waiting, seedNode.Core.Reconciler().ClusterIDs(), false)
		c.perform(frozen)
	})
	return c
}

func TestFrozenMemberBringsNobodyBack(t *testing.T) {
	testkit.Slow(t)
	sizes := []int{8, 40, 120}
	for _, size := range testkit.Sample(t, sizes, sizes[:2]) {
		for _, pause := range []time.Duration{45 * time.Second, 2 * time.Minute, 15 * time.Minute} {
			t.Run(fmt.Sprint(pause, " among ", size), func(t *testing.T) {
				for seed := range uint64(runsOf(2, 24)) {
					// After a long drain, the leave messages no longer go to the frozen member.
					drains := []time.Duration{12 * time.Second, pause / 2}[seed%2]
					checkWaking(t, seed, frozenInRollout(size, seed, pause, drains))
				}
			})
		}
	}
}

func checkWaking(t *testing.T, seed uint64, c *Cluster) {
	returns, falseDeaths := 0, 0
	c.OnNotice = func(_ *Node, x swim.Notice) {
		about := c.named(c.Nodes[0], x.Node.Name)
		if x.Kind == swim.NoticeJoin && !about.up {
			returns++
		}
		if x.Kind == swim.NoticeLeave && about.up && about != c.Nodes[0] {
			falseDeaths++
		}
	}
	allListsAreRight := func() bool {
		for _, at := range c.live() {
			for _, n := range c.Nodes {
				if n != at && at.joined[n.i] != n.up {
					return false
				}
			}
		}
		return true
	}
	// The member is healthy a minute after its pause, and then has 30 s to list the others.
	const limit = 90 * time.Second
	woke := c.Net.Now()
	if !c.RunUntil(limit, time.Second, allListsAreRight) {
		t.Errorf("seed %d: %v after the pause, a member list is still wrong", seed, limit)
	}
	t.Logf("seed %d: all lists are right after %v", seed, c.Net.Now()-woke)
	c.Run(time.Minute)
	if returns > 0 || falseDeaths > 0 {
		t.Errorf("seed %d: %d joins of ended processes and %d false positives, want none", seed, returns, falseDeaths)
	}
}
