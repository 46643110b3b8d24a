//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Most members are killed, and are back at once at new addresses. The seed gives them the old ones.
func TestMostMembersMoveAtOnce(t *testing.T) {
	testkit.Long(t)
	for _, tt := range []struct{ nodes, stay, seeds int }{{5, 1, 4}, {7, 1, 64}, {10, 1, 20}, {20, 5, 4}, {20, 1, 4}, {40, 1, 2}} {
		for seed := range uint64(tt.seeds) {
			c := warmCluster(tt.nodes, seed, LocalLink, nil)
			c.Run(15 * time.Second)
			first, movers := c.Nodes[0], c.Nodes[tt.stay:]
			for _, n := range movers {
				c.kill(n)
			}
			for _, n := range movers {
				c.restart(n, true)
				c.join(n, first)
			}
			c.Run(100 * time.Millisecond)
			for _, n := range movers {
				n.Core.RememberSeeds(c.now(n), []swim.Seed{{Arg: first.Name, Addr: first.addr(), Answered: true}})
				n.Core.Search().SeedReached(first.Name, first.addr(), first.Name)
				c.perform(n)
			}
			c.Run(30 * time.Second)
			c.must(t)
			for _, n := range c.Nodes {
				known := 0
				for m := range n.Core.Members {
					if !m.Gone() && c.ownerOf(m) != nil {
						known++
					}
				}
				if known != tt.nodes {
					t.Errorf("%+v, seed %d: 30 s after the start %s knows the addresses of %d members", tt, seed, n.Name, known)
					break
				}
			}
		}
	}
}
