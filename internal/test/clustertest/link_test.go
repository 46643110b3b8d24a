package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// A member that receives nothing assumes that all others have failed, and can still tell them so.
// They must not accept it.
func TestClusterIsolatedMemberConvincesNobody(t *testing.T) {
	inCluster(t, 8, nil, func(t *testing.T, c *cluster) {
		isolated := c.remove(7)
		c.network.Cut(memberlisttest.Any, isolated.name)
		c.settle(3 * time.Minute)
		for _, m := range c.members {
			for _, other := range c.members {
				m.told(t, other.name, "join")
			}
			// The isolated member does not answer, so it is declared dead. Its refutations still
			// arrive, but must not make it come and go for ever.
			if got := len(m.events.About(isolated.name)); got > 4 {
				t.Errorf("%s was told %d events about the isolated member: %v", m.name, got, m.events.About(isolated.name))
			}
		}
		c.network.Heal()
		c.members = append(c.members, isolated)
		c.untilAllSee(3*time.Minute, 8)
	})
}

// packetsOnly switches off pings over streams, which would hide what happens to packets.
func packetsOnly(conf *memberlist.Config) { conf.DisableTcpPings = true }

// A member with a bad link may be declared dead itself, but causes no other false death.
func TestClusterBadLineOfOneMember(t *testing.T) {
	testkit.Heavy(t)
	inCluster(t, 12, packetsOnly, func(t *testing.T, c *cluster) {
		bad := c.members[11].name
		line := faults{Latency: 200 * time.Millisecond, Jitter: 200 * time.Millisecond, Loss: 0.5}
		c.network.SetLink(memberlisttest.Any, bad, line)
		c.network.SetLink(bad, memberlisttest.Any, line)
		c.settle(2 * time.Minute)
		for _, m := range c.members[:11] {
			for _, e := range m.losses() {
				if e.Node.Name != bad {
					t.Errorf("%s was told %q", m.name, e)
				}
			}
		}
		c.network.ResetLink(memberlisttest.Any, bad)
		c.network.ResetLink(bad, memberlisttest.Any)
		c.untilAllSee(3*time.Minute, 12)
	})
}

func TestClusterOneWayCutIsCoveredByRelays(t *testing.T) {
	for _, n := range []int{3, 8} {
		t.Run(fmt.Sprintf("%d members", n), func(t *testing.T) {
			inCluster(t, n, packetsOnly, func(t *testing.T, c *cluster) {
				a, b := c.members[0].name, c.members[1].name
				c.network.Cut(a, b)
				for range 120 {
					c.settle(time.Second)
					for _, name := range []string{a, b} {
						if c.suspected(name) {
							t.Errorf("%s is suspected although relays reach it", name)
						}
					}
				}
				c.quiet()
				if dropped := c.network.LinkStats(a, b).Dropped.Cut; dropped == 0 {
					t.Error("nothing was sent through the cut")
				}
			})
		})
	}
}

// A member whose packets are all lost is kept alive by pings over streams. In a cluster
// of two there is no other member that could ping on behalf of the first.
func TestClusterStreamFallbackSavesMember(t *testing.T) {
	for _, n := range []int{2, 8} {
		t.Run(fmt.Sprintf("%d members", n), func(t *testing.T) {
			inCluster(t, n, nil, func(t *testing.T, c *cluster) {
				b := c.members[1].name
				blocked := faults{Latency: time.Millisecond, Loss: 1}
				c.network.SetLink(memberlisttest.Any, b, blocked)
				c.network.SetLink(b, memberlisttest.Any, blocked)
				dials := c.network.StatsTo(b).Dials
				c.settle(2 * time.Minute)
				c.quiet()
				if c.suspected(b) {
					t.Errorf("%s is suspected although its streams answer", b)
				}
				if got := c.network.StatsTo(b).Dials - dials; got < 60 {
					t.Errorf("only %d streams to %s in two minutes", got, b)
				}
			})
		})
	}
}

// This shows that pings over streams decide the outcome of the test above.
func TestClusterWithoutFallbackBlockedPacketsAreADeath(t *testing.T) {
	inCluster(t, 2, packetsOnly, func(t *testing.T, c *cluster) {
		c.network.SetFaults(faults{Loss: 1})
		_, longest := suspicionBounds(2)
		// The first probe fails after 3 s at most. A push/pull may unite the two members later,
		// so the events count and not the list of members.
		c.until(longest+4*time.Second, "death on both sides", func() bool {
			return c.everyone(func(m *member) bool { return len(m.losses()) > 0 })
		})
	})
}
