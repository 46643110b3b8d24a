package clustertest

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover "Joining and healing" in docs/protocol.md.

// names returns the names of the members with index from to to-1.
func (c *cluster) names(from, to int) []string {
	var names []string
	for _, m := range c.members[from:to] {
		names = append(names, m.name)
	}
	return names
}

// R25: partitions of seconds and of a day heal without help from the program. The two sides of a
// partition that outlasts every timer have forgotten each other by then.
func TestPartitionHealsUnaided(t *testing.T) {
	testkit.Long(t)
	// A day takes long if each member asks a Delegate for broadcasts five times a second.
	noDelegate := func(conf *memberlist.Config) { conf.Delegate = nil }
	for _, tt := range []struct {
		left, right     int
		outage, healing time.Duration
	}{
		{3, 3, 10 * time.Second, 30 * time.Second},
		// Both sides try about every HealInterval of 30 s, and each try reaches a member of the other side.
		{3, 3, 10 * time.Minute, 90 * time.Second},
		{1, 7, 10 * time.Minute, 90 * time.Second},
		{5, 11, 2 * time.Minute, 3 * time.Minute},
		{1, 1, testkit.Size(24*time.Hour, time.Hour), 90 * time.Second},
	} {
		t.Run(fmt.Sprintf("%d against %d for %v", tt.left, tt.right, tt.outage), func(t *testing.T) {
			n := tt.left + tt.right
			long := tt.outage > time.Minute // each side declares all members of the other side dead
			inCluster(t, n, noDelegate, func(t *testing.T, c *cluster) {
				c.network.Partition(c.names(0, tt.left), c.names(tt.left, n))
				c.settle(tt.outage)
				for i, m := range c.members {
					want := tt.left
					if i >= tt.left {
						want = tt.right
					}
					if got := m.NumMembers(); long && got != want {
						t.Errorf("%s sees %d members during the partition, want %d", m.name, got, want)
					}
				}
				c.network.Heal()
				t.Logf("one cluster again after %v", c.untilAllSee(tt.healing, n))
				c.settle(2 * time.Minute)
				c.all(n)
				if !long {
					return
				}
				for i, m := range c.members {
					for j, other := range c.members {
						want := "join"
						if (i < tt.left) != (j < tt.left) {
							want = "join fail join"
						}
						m.told(t, other.name, want)
					}
				}
			})
		})
	}
}

func TestClusterBriefPartitionGoesUnnoticed(t *testing.T) {
	inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
		c.network.Partition(c.names(0, 4), c.names(4, 8))
		c.settle(3 * time.Second) // less than the shortest suspicion
		c.network.Heal()
		c.settle(time.Minute)
		c.all(8)
		c.quiet()
	})
}

// This also shows that healing decides the outcome of the tests above.
func TestHealingCanBeSwitchedOff(t *testing.T) {
	inCluster(t, 2, func(conf *memberlist.Config) { conf.HealInterval = -1 }, func(t *testing.T, c *cluster) {
		c.network.Partition(c.names(0, 1), c.names(1, 2))
		c.settle(5 * time.Minute)
		c.network.Heal()
		c.settle(10 * time.Minute)
		c.all(1)
	})
}

// R27: Join fails because no member runs at the address. The node finds the member that starts there later.
func TestSeedThatStartsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		a := c.create("a", c.network.Transport("a"))
		seed := netip.MustParseAddrPort("10.9.9.9:7946")
		if n, err := a.Join([]string{seed.String()}); n != 0 || err == nil {
			t.Fatalf("Join of a node that does not run: %d, %v", n, err)
		}
		c.settle(10 * time.Minute)
		transport, err := c.network.TransportAt("b", seed)
		if err != nil {
			t.Fatal(err)
		}
		c.create("b", transport)
		c.settle(time.Minute)
		c.all(2)
	})
}

func TestForgetEndsTheSearch(t *testing.T) {
	inCluster(t, 2, nil, func(t *testing.T, c *cluster) {
		a, b := c.members[0], c.remove(1)
		b.Shutdown()
		c.settle(5 * time.Minute)
		sent := func(d time.Duration) uint64 {
			before := c.network.Stats().Sent
			c.settle(d)
			return c.network.Stats().Sent - before
		}
		if n := sent(10 * time.Minute); n == 0 || n > 60 {
			t.Errorf("%d packets in 10 minutes to a member that is gone, want about one every 30 s", n)
		}
		if !a.Forget(b.name) || a.Forget(b.name) {
			t.Errorf("Forget must find %s once", b.name)
		}
		if n := sent(10 * time.Minute); n != 0 {
			t.Errorf("%d packets in 10 minutes after Forget, want none", n)
		}
	})
}
