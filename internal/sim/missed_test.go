//go:build !race

package sim

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// This test covers "Missed updates" in docs/protocol.md.

// A missedChange happens to some nodes, which it returns, while n0 is cut off. The last node does
// not run yet.
type missedChange struct {
	name   string
	silent bool // their ports do not refuse connections
	apply  func(c *Cluster) []*Node
}

func toOne(change func(*Cluster, *Node)) func(*Cluster) []*Node {
	return func(c *Cluster) []*Node {
		change(c, c.Nodes[2])
		return c.Nodes[2:3]
	}
}

var missedChanges = []missedChange{
	{"join", false, func(c *Cluster) []*Node {
		n := c.Nodes[len(c.Nodes)-1]
		c.start(n)
		c.join(n, c.Nodes[1])
		return []*Node{n}
	}},
	{"leave", false, toOne((*Cluster).leave)},
	{"kill", false, toOne((*Cluster).kill)},
	{"metadata", false, toOne(func(c *Cluster, n *Node) { c.updateMeta(n, 8) })},
	{"power loss", true, toOne((*Cluster).crash)},
	{"a quarter leaves", false, func(c *Cluster) []*Node {
		gone := c.Nodes[2 : 2+len(c.Nodes)/4]
		for _, n := range gone {
			c.leave(n)
		}
		return gone
	}},
}

// listsAreRight reports whether each node shows exactly the running members, and has the metadata of
// those that have changed.
func (c *Cluster) listsAreRight(changed []*Node) bool {
	for _, n := range c.live() {
		for _, other := range c.Nodes {
			if n.joined[other.i] != other.up {
				return false
			}
		}
		for _, other := range changed {
			if other.up && !bytes.Equal(n.Core.Member(other.Name).Meta, other.Core.Self().Meta) {
				return false
			}
		}
	}
	return true
}

// keepChanging gives a random member new metadata twice a second. It leaves out n0 and n2.
func (c *Cluster) keepChanging() {
	others := slices.DeleteFunc(c.live(), func(n *Node) bool { return n.i == 0 || n.i == 2 })
	c.updateMeta(others[c.rng.IntN(len(others))], 8)
	c.After(time.Second/2, c.keepChanging)
}

// timeToRepair returns how long after the end of the outage all lists are right. Odd seeds have
// other changes too.
func timeToRepair(t *testing.T, size int, seed uint64, outage time.Duration, change missedChange) time.Duration {
	c := New(Options{Nodes: size + 1, Absent: 1, Seed: seed, Link: LocalLink, Warm: true})
	for _, n := range c.live() {
		for _, other := range c.live() {
			n.joined[other.i] = true
		}
	}
	c.Run(11*time.Second + swim.RandomUpTo(c.rng, time.Second))
	c.Net.Partition(1, 0)
	c.Run(10 * time.Millisecond)
	changed := change.apply(c)
	c.After(max(0, outage-10*time.Second), func() {
		if seed%2 == 1 {
			c.keepChanging()
		}
	})
	c.Run(outage)
	c.Net.Heal()
	c.OnNotice = func(n *Node, x swim.Notice) {
		about := c.named(n, x.Node.Name)
		if x.Kind == swim.NoticeJoin && !about.up {
			t.Errorf("seed %d: %v has come back at %v", seed, about, n)
		}
		if x.Kind == swim.NoticeLeave && about.up && about.i != 0 && n.i != 0 {
			t.Errorf("seed %d: %v has removed %v", seed, n, about)
		}
	}
	healed := c.Net.Now()
	c.RunUntil(time.Minute, 100*time.Millisecond, func() bool { return c.listsAreRight(changed) })
	c.must(t)
	return c.Net.Now() - healed
}

func TestListsAreRightSoonAfterAnOutage(t *testing.T) {
	testkit.Slow(t)
	seeds := testkit.Sample(t, 20, 2)
	for _, size := range testkit.Sample(t, []int{3, 8, 33, 200}, []int{8}) {
		for _, outage := range []time.Duration{time.Second, 5 * time.Second, 10 * time.Second, 25 * time.Second, time.Minute} {
			for _, change := range missedChanges {
				if change.name == "a quarter leaves" && outage <= 10*time.Second {
					continue
				}
				t.Run(fmt.Sprintf("%d/%v/%s", size, outage, change.name), func(t *testing.T) {
					limit, runs := 5*time.Second, seeds
					if outage > 10*time.Second {
						limit = 15 * time.Second
					}
					if p := swim.LAN(); change.silent {
						limit += p.ShortestSuspicion(size)
					}
					if size > 33 {
						runs = runsOf(2, 20)
					}
					var took []time.Duration
					for seed := range uint64(runs) {
						took = append(took, timeToRepair(t, size, seed, outage, change))
					}
					slices.Sort(took)
					usual := took[runs-1-runs/20]
					t.Logf("median %v, 19 of 20 within %v, longest %v", took[runs/2], usual, took[runs-1])
					if usual > limit {
						t.Errorf("want %v at most", limit)
					}
				})
			}
		}
	}
}
