//go:build !race

package sim

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	busiestMembers = flag.Int("sim.busiest", 0, "print the table of the busiest member for this cluster size")
	busiestSeeds   = flag.Uint64("sim.busiest.seeds", 1, "with how many seeds")
)

// troubles are the faults of one member. Each returns when the fault has ended.
var troubles = []struct {
	name     string
	measured bool // the others measure its packet loss
	play     func(c *Cluster, n *Node)
}{
	{"is stopped for 20 s", false, func(c *Cluster, n *Node) { c.stopFor(n, 20*time.Second) }},
	{"is the seed, stopped for 20 s", false, func(c *Cluster, n *Node) {
		c.makeSeed(n, swim.Seed{Arg: n.Name, Addr: n.addr(), Answered: true})
		c.stopFor(n, 20*time.Second)
	}},
	{"is the seed by host name, stopped for 60 s", false, func(c *Cluster, n *Node) {
		c.makeSeed(n, swim.Seed{Arg: n.Name, Answered: true})
		c.stopFor(n, time.Minute)
	}},
	{"is cut off for 12 s", false, func(c *Cluster, n *Node) {
		c.Net.Partition(1, n.i)
		c.Run(12 * time.Second)
		c.Net.Heal()
	}},
	{"loses 70 %", true, func(c *Cluster, n *Node) {
		c.Net.SetLoss(n.i, simnet.NodeLoss{In: 0.7, Out: 0.7})
		c.Run(time.Minute)
		c.Net.SetLoss(n.i, simnet.NodeLoss{})
	}},
	{"runs for 10 ms in 3 s", true, func(c *Cluster, n *Node) {
		for end := c.Net.Now() + time.Minute; c.Net.Now() < end; c.Run(10 * time.Millisecond) {
			c.stopFor(n, time.Duration(c.rng.ExpFloat64()*float64(3*time.Second)))
		}
	}},
}

func (c *Cluster) stopFor(n *Node, d time.Duration) {
	c.Net.Pause(n.i, true)
	c.Run(d)
	c.Net.Resume(n.i)
}

// makeSeed lets all other nodes assume that they have joined through seed.
func (c *Cluster) makeSeed(seed *Node, given swim.Seed) {
	for _, n := range c.Nodes {
		if n != seed {
			n.Core.RememberSeeds(c.now(n), []swim.Seed{given})
			n.Core.Search().SeedReached(given.Arg, seed.addr(), seed.Name)
			c.perform(n)
		}
	}
}

// watchBusiest raises most to what n gets in any second from now on.
func (c *Cluster) watchBusiest(n *Node, most *inbound) {
	const perSecond = 20
	var samples []inbound
	var sample func()
	sample = func() {
		samples = append(samples, n.inbound)
		before := samples[max(0, len(samples)-1-perSecond)]
		most.packets = max(most.packets, n.inbound.packets-before.packets)
		most.streams = max(most.streams, n.inbound.streams-before.streams)
		most.exchanges = max(most.exchanges, n.inbound.exchanges-before.exchanges)
		c.After(time.Second/perSecond, sample)
	}
	sample()
}

func TestBusiestMember(t *testing.T) {
	testkit.Slow(t)
	sizes := testkit.Sample(t, []int{3, 33, 200}, []int{64})
	if *busiestMembers > 0 {
		sizes = []int{*busiestMembers}
	}
	for _, size := range sizes {
		fmt.Fprintf(t.Output(), "| one of %d | UDP packets | TCP connections | full state exchanges |\n|---|--:|--:|--:|\n", size)
		for _, trouble := range troubles {
			var most inbound
			for seed := range *busiestSeeds {
				c := New(Options{Nodes: size, Seed: seed, Link: LocalLink, Warm: true, Shared: size > 200})
				c.Net.SetBuffers(10*size, 0) // a full socket would hide a part of the load
				c.Run(15 * time.Second)
				c.watchBusiest(c.Nodes[1], &most)
				trouble.play(c, c.Nodes[1])
				c.Run(30 * time.Second)
				c.must(t)
				for _, n := range c.Nodes {
					if n.Core.Member("n1").Gone() {
						t.Fatalf("%s, %d members, seed %d: it is still dead at %v", trouble.name, size, seed, n)
					}
				}
			}
			fmt.Fprintf(t.Output(), "| %s | %d | %d | %d |\n", trouble.name, most.packets, most.streams, most.exchanges)
			limit := inbound{100 + 2*size, 40, 8}
			if trouble.measured { // the two exceptions in docs/limits.md
				limit.packets, limit.streams = max(limit.packets, 600), max(limit.streams, size/5)
			}
			if most.packets > limit.packets || most.streams > limit.streams || most.exchanges > limit.exchanges {
				t.Errorf("%s, %d members: %+v in one second, want %+v at most", trouble.name, size, most, limit)
			}
		}
	}
}
