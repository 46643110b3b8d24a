// This runs in one goroutine, in which the race detector finds nothing.
//
//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// TestCrashedMemberIsSoonFoundElsewhere lets a member crash and come back at another address.
// All others must list it there as soon as they would have declared it dead, although some of
// them know of the new address before they know of the death. That holds too when the process
// at the new address has ended and a third one claims the name.
func TestCrashedMemberIsSoonFoundElsewhere(t *testing.T) {
	testkit.Long(t)
	tests := []struct {
		name  string
		again func(c *Cluster, n *Node) // what happens two seconds later
	}{
		{"once", func(*Cluster, *Node) {}},
		{"crashes again", func(c *Cluster, n *Node) {
			c.crash(n)
			c.restart(n, true)
		}},
		{"leaves again", func(c *Cluster, n *Node) {
			c.leave(n)
			c.RunUntil(time.Second, time.Millisecond, func() bool { return !n.up })
			c.restart(n, true)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for _, size := range []int{8, 32} {
				for seed := range uint64(20) {
					c := warmCluster(size, seed, fixedLink, nil)
					c.Run(3 * time.Second)
					n := c.Nodes[2]
					start := c.Net.Now()
					c.crash(n)
					c.restart(n, true)
					c.Run(2 * time.Second)
					tt.again(c, n)
					c.RunUntil(time.Minute, 10*time.Millisecond, func() bool { return c.Disagreement() == "" })
					_, death, _ := n.Params.SuspicionTimes(size)
					if took := c.Net.Now() - start; took > death+time.Second {
						t.Errorf("%d members, seed %d: found after %v, a death takes %v", size, seed, took, death)
					}
				}
			}
		})
	}
}

// An operator starts the new process of a member at another address, and then stops the old one.
func TestWaitingNamesakeGetsTheName(t *testing.T) {
	for how, end := range map[string]func(*Cluster, *Node){"leaves": (*Cluster).leave, "is killed": (*Cluster).kill} {
		for _, overlap := range []time.Duration{2 * time.Second, 20 * time.Second, 5 * time.Minute} {
			for seed := range testkit.Sample[uint64](t, 10, 1) {
				c := warmCluster(8, seed, LocalLink, nil)
				owner, namesake := c.Nodes[1], c.Nodes[2]
				c.leave(namesake)
				c.Run(time.Minute)
				namesake.Name = owner.Name
				c.restart(namesake, false)
				c.Run(overlap)
				end(c, owner)
				c.Run(time.Second)
				for _, n := range c.live() {
					if m := n.Core.Member(owner.Name); m.Gone() || addrPort(&m.Node) != namesake.addr() {
						t.Fatalf("seed %d: the owner %s after %v, and a second later %s does not list the namesake", seed, how, overlap, n)
					}
				}
			}
		}
	}
}
