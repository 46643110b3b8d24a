package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A crashed member is declared dead after the shortest suspicion at the earliest, and
// after the longest one at the latest.
func TestClusterCrashIsDetectedInTime(t *testing.T) {
	testkit.Long(t)
	eachSize(t, clusterSizes, func(t *testing.T, c *cluster) {
		n := len(c.members)
		shortest, longest := suspicionBounds(n)
		victim := c.crash(n / 2)
		crashed := time.Now()
		c.until(suspectTime, "suspicion", func() bool { return c.suspected(victim.name) })
		suspected := time.Now()
		gone := func(m *member) bool { return m.lookup(victim.name) == nil }
		const lastPing = 500 * time.Millisecond // ProbeTimeout, before the member is declared dead
		c.until(longest+lastPing+step, "first to know", func() bool { return !c.everyone(func(m *member) bool { return !gone(m) }) })
		first := time.Now()
		if d := first.Sub(suspected); d < shortest-step {
			t.Errorf("declared dead %v after the first suspicion, shortest is %v", d, shortest)
		}
		c.spread("death", gone)
		c.told(victim.name, "join fail")
		t.Logf("%d members: suspected after %v, dead after %v, known to all after %v",
			n, suspected.Sub(crashed), first.Sub(crashed), time.Since(crashed))

		// No other member is suspected, and the dead one does not return.
		c.settle(c.calm())
		c.all(n - 1)
		c.told(victim.name, "join fail")
	})
}

func TestClusterSuspicionIsRefuted(t *testing.T) {
	for _, n := range []int{3, 8, 16} {
		t.Run(fmt.Sprintf("%d members", n), func(t *testing.T) {
			inCluster(t, n, nil, func(t *testing.T, c *cluster) {
				victim := c.members[1]
				c.network.Pause(victim.name)
				c.until(suspectTime, "suspicion", func() bool { return c.suspected(victim.name) })
				c.settle(time.Second) // less than the shortest suspicion
				c.network.Resume(victim.name)
				c.until(5*time.Second, "refutation everywhere", func() bool { return !c.suspected(victim.name) })
				c.settle(time.Minute)
				c.all(n)
				c.quiet()
			})
		})
	}
}

// A member that was suspended until it was declared dead returns without help from the program,
// because it learns of the suspect message and refutes it.
func TestClusterSuspendedMemberComesBack(t *testing.T) {
	for _, n := range []int{2, 8} {
		t.Run(fmt.Sprintf("%d members", n), func(t *testing.T) {
			inCluster(t, n, nil, func(t *testing.T, c *cluster) {
				suspended := c.remove(n - 1)
				c.network.Pause(suspended.name)
				c.untilGone(time.Minute, suspended.name)
				c.settle(time.Minute)
				c.network.DropBacklog(suspended.name)
				c.network.Resume(suspended.name)
				c.members = append(c.members, suspended)
				c.untilAllSee(3*time.Minute, n)
				c.settle(time.Minute)
				c.all(n)
				c.told(suspended.name, "join fail join")
			})
		})
	}
}
