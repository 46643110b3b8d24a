package clustertest

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/testkit"
)

// names returns the names of the members with index from to to-1.
func (c *cluster) names(from, to int) []string {
	var names []string
	for _, m := range c.members[from:to] {
		names = append(names, m.name)
	}
	return names
}

// The two sides of a partition that outlasts every timer forget each other. They must
// find each other without help from the program when the network heals.
func TestClusterPartitionHealsUnaided(t *testing.T) {
	testkit.Slow(t)
	for _, split := range []struct{ n, left int }{{2, 1}, {6, 3}, {8, 1}, {16, 5}} {
		t.Run(fmt.Sprintf("%d and %d", split.left, split.n-split.left), func(t *testing.T) {
			inCluster(t, split.n, nil, func(t *testing.T, c *cluster) {
				left, right := c.names(0, split.left), c.names(split.left, split.n)
				c.network.Partition(left, right)
				c.settle(2 * time.Minute)
				for i, m := range c.members {
					want := len(left)
					if i >= split.left {
						want = len(right)
					}
					if got := m.NumMembers(); got != want {
						t.Errorf("after 2 minutes, %s sees %d members, want %d", m.name, got, want)
					}
				}
				c.network.Heal()
				// Both sides try about every HealInterval of 30 s, and each try reaches a
				// member of the other side.
				took := c.untilAllSee(3*time.Minute, split.n)
				t.Logf("one cluster again after %v", took)
				c.settle(2 * time.Minute)
				c.all(split.n)
				for i, m := range c.members {
					for j, other := range c.members {
						want := "join"
						if (i < split.left) != (j < split.left) {
							want = "join fail join"
						}
						m.told(t, other.name, want)
					}
				}
			})
		})
	}
}

// R25: partitions of seconds and of a day heal within a minute and a half.
func TestPartitionHealsUnaided(t *testing.T) {
	testkit.Slow(t)
	// A day takes long if each member asks a Delegate for broadcasts five times a second.
	noDelegate := func(conf *memberlist.Config) { conf.Delegate = nil }
	for _, tt := range []struct {
		sizes   [2]int
		outage  time.Duration
		healing time.Duration
	}{
		{[2]int{3, 3}, 10 * time.Second, 30 * time.Second},
		{[2]int{3, 3}, 10 * time.Minute, 90 * time.Second},
		{[2]int{1, 5}, 10 * time.Minute, 90 * time.Second},
		{[2]int{1, 1}, testkit.Size(24*time.Hour, time.Hour), 90 * time.Second},
	} {
		t.Run(fmt.Sprintf("%d against %d for %v", tt.sizes[0], tt.sizes[1], tt.outage), func(t *testing.T) {
			n := tt.sizes[0] + tt.sizes[1]
			inCluster(t, n, noDelegate, func(t *testing.T, c *cluster) {
				c.network.Partition(c.names(0, tt.sizes[0]), c.names(tt.sizes[0], n))
				c.settle(tt.outage)
				if got := c.members[0].NumMembers(); tt.outage > time.Minute && got != tt.sizes[0] {
					t.Fatalf("%d members in the first half, want %d: the partition has had no effect", got, tt.sizes[0])
				}
				c.network.Heal()
				c.settle(tt.healing)
				for _, m := range c.members {
					if got := m.NumMembers(); got != n {
						t.Errorf("%s sees %d members %v after the network healed, want %d", m.name, got, tt.healing, n)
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
