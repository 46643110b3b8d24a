package clustertest

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// inTwoClusters runs f with two clusters of three members on one network.
func inTwoClusters(t *testing.T, f func(t *testing.T, c, other *cluster)) {
	inCluster(t, 3, nil, func(t *testing.T, c *cluster) {
		other := &cluster{t: t, network: c.network}
		for _, name := range []string{"x0", "x1", "x2"} {
			other.start(name, c.network.Transport(name))
		}
		f(t, c, other)
	})
}

// X3: the address of a member that has crashed goes to a member of another cluster, which
// even has the same name.
func TestClustersStayApartWhenAnAddressIsRecycled(t *testing.T) {
	testkit.Long(t)
	inTwoClusters(t, func(t *testing.T, c, other *cluster) {
		lost := c.crash(1)
		c.untilGone(time.Minute, lost.name)
		c.network.Heal()
		other.start(lost.name, c.network.Transport(lost.name))
		c.settle(testkit.Size(time.Hour, 10*time.Minute))
		c.all(2)
		other.all(4)
	})
}

// The address goes to another cluster before the crash is noticed, and while there are updates. So the members gossip
// to the other cluster, and the two clusters begin push/pulls with each other.
func TestClustersStayApartWhenAnAddressIsRecycledAtOnce(t *testing.T) {
	testkit.Heavy(t)
	names := []string{"x3", memberName(1)}
	for _, name := range testkit.Sample(t, names, names[1:]) {
		inTwoClusters(t, func(t *testing.T, c, other *cluster) {
			lost := c.remove(1)
			addr := netip.MustParseAddrPort(lost.LocalNode().Address())
			lost.Shutdown()
			transport, err := c.network.TransportAt(name, addr)
			if err != nil {
				t.Fatal(err)
			}
			other.start(name, transport)
			for range 10 {
				c.members[0].UpdateNode(time.Second)
				c.settle(500 * time.Millisecond)
			}
			c.settle(10 * time.Minute)
			c.all(2)
			other.all(4)
		})
	}
}

// X3: an address that Join could not reach goes to a member of another cluster.
func TestClustersStayApartWhenASeedIsRecycled(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	inTwoClusters(t, func(t *testing.T, c, other *cluster) {
		seed := netip.MustParseAddrPort("10.9.9.9:7946")
		if n, err := c.members[0].Join([]string{seed.String()}); n != 0 || err == nil {
			t.Fatalf("Join of a node that does not run: %d, %v", n, err)
		}
		c.settle(15 * time.Minute)
		transport, err := c.network.TransportAt("x3", seed)
		if err != nil {
			t.Fatal(err)
		}
		other.start("x3", transport)
		c.settle(testkit.Size(time.Hour, 10*time.Minute))
		c.all(3)
		other.all(4)
	})
}

// A program may join two clusters into one. After that they heal as one.
func TestJoinMakesOneClusterOfTwo(t *testing.T) {
	inTwoClusters(t, func(t *testing.T, c, other *cluster) {
		if _, err := c.members[1].Join([]string{other.members[2].LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		c.members = append(c.members, other.members...)
		c.settle(5 * time.Minute)
		c.all(6)
		c.network.Partition(c.names(0, 3), c.names(3, 6))
		c.settle(10 * time.Minute)
		c.all(3)
		c.network.Heal()
		c.untilAllSee(90*time.Second, 6)
	})
}

// Both halves of a partition go on as the same cluster, though all their members restart
// one after the other.
func TestPartitionHealsAfterRestartsOnBothSides(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	inCluster(t, 6, nil, func(t *testing.T, c *cluster) {
		c.network.Partition(c.names(0, 3), c.names(3, 6))
		c.settle(10 * time.Minute)
		for range 6 {
			old := c.remove(0)
			old.Shutdown()
			c.settle(time.Minute)
			again := c.create(old.name, c.network.Transport(old.name))
			if err := again.JoinUntil(t.Context(), c.allAddresses); err != nil {
				t.Fatal(err)
			}
			c.settle(time.Minute)
			c.all(3)
		}
		c.settle(15 * time.Minute)
		c.all(3)
		c.network.Heal()
		c.untilAllSee(90*time.Second, 6)
	})
}

// allAddresses returns the addresses of all members, in the form that JoinUntil takes.
func (c *cluster) allAddresses(context.Context) (found []string, _ error) {
	for _, m := range c.members {
		found = append(found, m.LocalNode().Address())
	}
	return found, nil
}

// X4: members that start together ask DNS for each other while it lists each of them only
// to itself, as with a headless service of Kubernetes.
func TestMembersFindEachOtherOnceDNSListsThem(t *testing.T) {
	useDirectory()
	var all []netip.Addr
	var listed atomic.Pointer[[]netip.Addr]
	defer publish("members", func() []netip.Addr { return *listed.Load() })()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			m := c.create(name, c.network.Transport(name))
			ip, _ := netip.AddrFromSlice(m.LocalNode().Addr)
			listed.Store(&[]netip.Addr{ip})
			all = append(all, ip)
			if n, err := m.Join([]string{"members"}); n != 1 || err != nil {
				t.Errorf("Join of a name that lists only this node = %d, %v", n, err)
			}
		}
		listed.Store(new([]netip.Addr))
		c.settle(20 * time.Minute)
		c.all(1)
		listed.Store(&all)
		c.untilAllSee(2*time.Minute, len(all))
	})
}
