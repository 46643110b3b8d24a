package serf

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/core"
)

func TestOnlyAFailedSeedIsJoinedAmongNonMembers(t *testing.T) {
	run(t, func(c cluster) {
		seed, other, n := c.start("seed"), c.start("other"), c.start("n")
		c.join(other, seed)
		c.join(n, seed)
		pass(10 * time.Second)
		mayJoin := func(m memberlist.Node) bool {
			return n.mayJoin(core.Contact{Name: m.Name, Addr: m.Address()}, []*core.Node{(*core.Node)(&m), (*core.Node)(absentNode("stranger", 66))})
		}
		seedNode, otherNode := *seed.Memberlist().LocalNode(), *other.Memberlist().LocalNode()
		c.equal("a live seed", mayJoin(seedNode), false)
		seed.Shutdown()
		other.Shutdown()
		pass(2 * time.Minute)
		c.equal("a failed seed", mayJoin(seedNode), true)
		c.equal("another failed member", mayJoin(otherNode), false)
	})
}
