package clustertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestClusterMetadataReachesAll(t *testing.T) {
	testkit.Long(t)
	eachSize(t, clusterSizes, func(t *testing.T, c *cluster) {
		for _, m := range c.members {
			c.told(m.name, "join")
		}
		last := c.members[len(c.members)-1]
		c.announce(last, "new")
		c.settle(c.calm()) // no member is told twice
		c.told(last.name, "join update")
		c.all(len(c.members))
		c.quiet()
	})
}

func TestClusterLeaveIsSeenAsLeft(t *testing.T) {
	testkit.Slow(t)
	sizes := testkit.Sample(t, clusterSizes, clusterSizes[:2])
	eachSize(t, sizes, func(t *testing.T, c *cluster) {
		leaver := c.remove(1)
		if err := leaver.Leave(10 * time.Second); err != nil {
			t.Errorf("Leave: %v", err)
		}
		leaver.Shutdown()
		c.spread("leave", func(m *member) bool { return m.lookup(leaver.name) == nil })
		c.told(leaver.name, "join leave")
		c.settle(c.calm()) // push/pulls, and the time until the member is forgotten
		c.told(leaver.name, "join leave")
		c.all(len(c.members))
	})
}

// Every way of framing packets and streams carries a whole cluster.
func TestClusterInEveryFraming(t *testing.T) {
	for name, edit := range map[string]func(*memberlist.Config){
		"label":       func(conf *memberlist.Config) { conf.Label = "blue" },
		"plain":       func(conf *memberlist.Config) { conf.EnableCompression = false },
		"version 1":   func(conf *memberlist.Config) { conf.ProtocolVersion = 1 },
		"version 5":   func(conf *memberlist.Config) { conf.ProtocolVersion = 5 },
		"encrypted":   func(conf *memberlist.Config) { conf.SecretKey = []byte("0123456789abcdef") },
		"both":        func(conf *memberlist.Config) { conf.SecretKey, conf.Label = []byte("0123456789abcdef"), "blue" },
		"tiny packet": func(conf *memberlist.Config) { conf.UDPBufferSize = 200 },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 8, edit, func(t *testing.T, c *cluster) {
				c.announce(c.members[7], "new")
				c.settle(time.Minute)
				c.all(8)
				c.quiet()
				dead := c.crash(3)
				c.untilGone(time.Minute, dead.name)
			})
		})
	}
}

// announce changes the metadata of a member and requires that every member learns it.
func (c *cluster) announce(m *member, meta string) {
	c.t.Helper()
	m.user.setMeta(meta)
	if err := m.UpdateNode(10 * time.Second); err != nil {
		c.t.Errorf("UpdateNode: %v", err)
	}
	c.spread("metadata", func(other *member) bool {
		node := other.lookup(m.name)
		return node != nil && string(node.Meta) == meta
	})
}

// Many nodes join in the same instant, so most updates come from members that the receiver
// does not know yet.
func TestClusterOfOneInstant(t *testing.T) {
	testkit.Long(t)
	n := testkit.Size(200, 64)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.network.SetFaults(faults{})
		for i := range n {
			c.start(memberName(i), c.network.Transport(memberName(i)))
		}
		c.settle(10 * time.Second)
		for _, m := range c.members {
			if known := m.NumMembers(); known != n {
				t.Errorf("%s knows %d of %d members", m.name, known, n)
			}
		}
	})
}
