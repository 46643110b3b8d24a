//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// A seed that has run for a while treats new members as not yet verified, and gives them no
// final probe. So it reports a killed one only after a repair of its list, although the idle
// connections are there and all others know at once.
func TestOldMemberReportsAKilledUnverifiedMemberLater(t *testing.T) {
	const nodes, killed = 60, 8
	// untilKnown returns how long the seed and the others need to report new members that are
	// killed at this age.
	untilKnown := func(age time.Duration, off ...string) (seed, others time.Duration) {
		c := New(Options{Nodes: nodes, Seed: 1, Link: LocalLink, Params: func(p *swim.Params) { *p = p.Without(off...) }})
		first := c.Nodes[0]
		c.start(first)
		c.Run(time.Minute)
		for _, n := range c.Nodes[1:] {
			c.start(n)
			c.join(n, first)
		}
		c.Run(age)
		start, missing := c.Net.Now(), killed*(nodes-killed)
		c.OnNotice = func(n *Node, x swim.Notice) {
			if x.Kind != swim.NoticeLeave {
				return
			}
			missing--
			if n == first {
				seed = c.Net.Now() - start
			} else {
				others = c.Net.Now() - start
			}
		}
		for _, n := range c.Nodes[nodes-killed:] {
			c.kill(n)
		}
		if !c.RunUntil(time.Minute, time.Second, func() bool { return missing == 0 }) {
			t.Fatalf("%d reports are missing", missing)
		}
		return seed, others
	}
	lan := swim.LAN()
	_, shortest, _ := lan.SuspicionTimes(nodes)
	if seed, others := untilKnown(5 * time.Second); seed > 5*time.Second || others > time.Second {
		t.Errorf("killed after 5 s: the seed knows after %v, the others after %v", seed, others)
	}
	if seed, others := untilKnown(5*time.Second, "checksums"); seed < shortest || seed > shortest+time.Second || others > time.Second {
		t.Errorf("killed after 5 s, without checksums: the seed knows after %v, the others after %v; a suspicion lasts %v", seed, others, shortest)
	}
	if seed, _ := untilKnown(5*time.Second, "unverified members"); seed > time.Second {
		t.Errorf("killed after 5 s, and all members are verified: the seed knows after %v", seed)
	}
	if seed, others := untilKnown(45 * time.Second); max(seed, others) > time.Second {
		t.Errorf("killed after 45 s: the seed knows after %v, the others after %v", seed, others)
	}
}
