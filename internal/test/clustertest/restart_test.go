package clustertest

import (
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// A restart that is quicker than the failure detector is not reported as a failure.
func TestClusterQuickRestartAtTheSameAddress(t *testing.T) {
	inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
		old := c.remove(3)
		old.Shutdown()
		again := c.start(old.name, c.network.Transport(old.name))
		again.user.setMeta("second life")
		if err := again.UpdateNode(10 * time.Second); err != nil {
			t.Errorf("UpdateNode: %v", err)
		}
		c.settle(10 * time.Second)
		c.all(8)
		c.quiet()
		for _, m := range c.members {
			if node := m.lookup(old.name); node == nil || string(node.Meta) != "second life" {
				t.Errorf("%s sees %v", m.name, node)
			}
		}
	})
}

// A process that crashes and comes back at another address before anybody has noticed is
// listed there as soon as its old address is declared dead, or DeadNodeReclaimTime later.
func TestClusterQuickRestartAtANewAddress(t *testing.T) {
	testkit.Slow(t)
	const reserved = 10 * time.Second
	sizes := testkit.Sample(t, clusterSizes, clusterSizes[:2])
	eachSize(t, sizes, func(t *testing.T, c *cluster) { restartElsewhere(t, c, 0) })
	reclaim := func(conf *memberlist.Config) { conf.DeadNodeReclaimTime = reserved }
	inCluster(t, 8, reclaim, func(t *testing.T, c *cluster) { restartElsewhere(t, c, reserved) })
}

func restartElsewhere(t *testing.T, c *cluster, reserved time.Duration) {
	old := c.crash(1)
	transport := c.newAddress(old.name)
	c.network.Heal()
	c.start(old.name, transport)
	_, longest := suspicionBounds(len(c.members))
	took := c.until(suspectTime+longest+reserved, "every member knows the new address", func() bool {
		return c.everyone(func(m *member) bool { n := m.lookup(old.name); return n != nil && n.Address() == transport.Addr() })
	})
	t.Logf("%d members: known to all after %v", len(c.members), took)
}

func TestClusterRestartAfterDeathAtTheSameAddress(t *testing.T) {
	inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
		old := c.crash(3)
		c.untilGone(time.Minute, old.name)
		c.network.Heal()
		again := c.start(old.name, c.network.Transport(old.name))
		c.settle(10 * time.Second)
		c.all(8)
		c.told(again.name, "join fail join")
	})
}

func TestClusterRestartAfterDeathAtANewAddress(t *testing.T) {
	reclaim := func(conf *memberlist.Config) { conf.DeadNodeReclaimTime = 5 * time.Second }
	inCluster(t, 8, reclaim, func(t *testing.T, c *cluster) {
		old := c.crash(3)
		c.untilGone(time.Minute, old.name)
		c.network.Heal()
		c.settle(6 * time.Second)
		transport := c.newAddress(old.name)
		again := c.start(old.name, transport)
		c.settle(10 * time.Second)
		c.all(8)
		c.told(again.name, "join fail join")
		for _, m := range c.members {
			if node := m.lookup(old.name); node == nil || node.Address() != transport.Addr() {
				t.Errorf("%s sees %v at another address than %s", m.name, node, transport.Addr())
			}
		}
	})
}

func TestClusterRestartAfterLeaveAtANewAddress(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second} {
		inCluster(t, 8, nil, func(t *testing.T, c *cluster) { leaveAndRestart(t, c, pause) })
	}
}

func leaveAndRestart(t *testing.T, c *cluster, pause time.Duration) {
	old := c.remove(3)
	if err := old.Leave(10 * time.Second); err != nil {
		t.Errorf("Leave: %v", err)
	}
	old.Shutdown()
	c.settle(pause)
	again := c.start(old.name, c.newAddress(old.name))
	c.settle(10 * time.Second)
	c.all(8)
	c.told(again.name, "join leave join")
}

// In a small cluster every member asks the leaving member whether its leave message is true. So programs that look at
// Members a moment after Leave, as tests do, find that the member has left.
func TestLeaveShowsAtOnceInASmallCluster(t *testing.T) {
	for n := 2; n <= 4; n++ {
		inCluster(t, n, nil, func(t *testing.T, c *cluster) {
			leaver := c.remove(1)
			if err := leaver.Leave(time.Second); err != nil {
				t.Error("Leave:", err)
			}
			c.settle(10 * time.Millisecond)
			c.all(n - 1)
		})
	}
}

// newAddress returns a transport for a name at an address that was never used.
func (c *cluster) newAddress(name string) *memberlisttest.Transport {
	c.t.Helper()
	transport, err := c.network.TransportAt(name, netip.AddrPort{})
	if err != nil {
		c.t.Fatal(err)
	}
	return transport
}

func TestGossipBringsTheLeaveMessageAcrossABrokenLink(t *testing.T) {
	leavers := testkit.SampleUnlessRace(t, 10, 2)
	inCluster(t, 32, nil, func(t *testing.T, c *cluster) {
		for n := 31; n > 31-leavers; n-- {
			c.settle(10 * time.Second)
			leaver := c.remove(1)
			c.network.Cut(leaver.LocalNode().Name, c.members[0].LocalNode().Name)
			if err := leaver.Leave(time.Second); err != nil {
				t.Error("Leave:", err)
			}
			c.settle(2 * time.Second)
			c.all(n)
		}
	})
}
