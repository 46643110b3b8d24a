package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// All members have joined through two seeds. These end, start again, and know only each other.
func TestSeedsThatRestartTogetherAreFound(t *testing.T) {
	ends := map[string]func(*Cluster, *Node){"leave": (*Cluster).leave, "kill": (*Cluster).kill, "crash": (*Cluster).crash}
	for how, end := range ends {
		for seed, absent := range []time.Duration{40 * time.Second, 5 * time.Minute, 15 * time.Minute} {
			c := New(Options{Nodes: 5, Seed: uint64(seed), Link: LocalLink, Check: true})
			c.StartAll()
			c.Run(10 * time.Second)
			seeds := c.Nodes[:2]
			for _, n := range c.Nodes[2:] {
				for _, s := range seeds {
					n.Core.RememberSeeds(c.now(n), []swim.Seed{{Arg: s.Name, Addr: s.addr(), Answered: true}})
					n.Core.Search().SeedReached(s.Name, s.addr(), s.Name)
				}
				c.perform(n)
			}
			for _, s := range seeds {
				end(c, s)
			}
			c.Run(absent)
			for _, s := range seeds {
				c.start(s)
			}
			c.join(seeds[1], seeds[0])
			c.Run(30 * time.Second)
			c.must(t)
			if d := c.disagreement(c.Nodes); d != "" {
				t.Errorf("%s for %v: 30 s after the start: %s", how, absent, d)
			}
		}
	}
}
