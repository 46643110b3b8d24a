//go:build !race

package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Avoiding false positives" in docs/protocol.md.

// These scenarios have nodes that hear little or nothing. Each node must decide whether
// the others are gone or the fault is its own. test/measure/detect has the same scenarios side
// by side with hashicorp/memberlist.

// TestCrashIsNoticedWithoutUDP: X6. Gossip does not work here, so each member has to find
// the crash itself, in at most n intervals, and waits for the longest suspicion timeout.
func TestCrashIsNoticedWithoutUDP(t *testing.T) {
	for _, n := range []int{5, 10, 32} {
		for seed := range runsOf(3, 20) {
			link := fixedLink
			link.NoPackets = true
			c := warmCluster(n, uint64(seed), link, nil)
			c.Run(30 * time.Second)
			falseDeaths := c.countDeaths()
			gone := c.Nodes[1]
			c.crash(gone)
			start, p := c.Net.Now(), swim.LAN()
			_, _, longest := p.SuspicionTimes(n)
			limit := longest + time.Duration(n+3)*p.ProbeInterval
			known := c.RunUntil(limit, 100*time.Millisecond, func() bool {
				know, of := c.knowGone(map[*Node]bool{gone: true}, gone)
				return know == of
			})
			t.Logf("no UDP, %d members: a crash is known to all after %v", n, c.Net.Now()-start)
			if !known || *falseDeaths > 0 {
				t.Errorf("%d members, seed %d: known within %v: %v; %d false deaths", n, seed, limit, known, *falseDeaths)
			}
		}
	}
}

// X7: nine of ten members crash. The last member must notice that, although it receives a packet now and then.
func TestLastMemberNoticesInSpiteOfStrayPackets(t *testing.T) {
	const limit = 2 * time.Minute
	for _, every := range []time.Duration{limit, time.Second, 3 * time.Second, 5 * time.Second, 9 * time.Second, 20 * time.Second} {
		for seed := range runsOf(2, 20) {
			c := warmCluster(10, uint64(seed), fixedLink, nil)
			last := c.Nodes[0]
			for _, n := range c.Nodes[1:] {
				c.crash(n)
			}
			var stray func()
			stray = func() {
				last.Core.Handle(c.now(last), &swim.Message{Type: wire.TypeNack})
				c.perform(last)
				c.After(every, stray)
			}
			c.After(every, stray)
			start := c.Net.Now()
			alone := c.RunUntil(limit, 100*time.Millisecond, func() bool {
				counts := last.Core.Counts()
				return counts[swim.Alive]+counts[swim.Suspect] == 1
			})
			t.Logf("nine of ten crash, a stray packet every %v: the last one knows after %v", every, c.Net.Now()-start)
			if !alone {
				t.Errorf("a stray packet every %v, seed %d: the last of ten members has not noticed after %v", every, seed, limit)
			}
		}
	}
}

// TestBlockedProcessDeclaresNobodyDead: X50. The timers of the process run, but it neither
// sends nor receives.
func TestBlockedProcessDeclaresNobodyDead(t *testing.T) {
	testkit.Long(t)
	for n, blockedFor := range map[int]time.Duration{5: 25 * time.Second, 10: 55 * time.Second, 32: 3 * time.Minute, 64: 6 * time.Minute} {
		for seed := range runsOf(2, 20) {
			c := warmCluster(n, uint64(seed), fixedLink, nil)
			blocked, deaths := c.Nodes[0], 0
			c.OnNotice = func(at *Node, x swim.Notice) {
				if at == blocked && x.Kind == swim.NoticeLeave {
					deaths++
				}
			}
			c.Net.Pause(blocked.i, false)
			c.Run(blockedFor)
			c.Net.Resume(blocked.i)
			c.Run(time.Minute)
			if deaths > 0 {
				t.Errorf("%d members, seed %d: a process that was blocked for %v declared %d dead", n, seed, blockedFor, deaths)
			}
		}
	}
}

// TestNodesThatAreCutOffHideNobody: X5. In each fault some nodes lose half of the members or
// more.
func TestNodesThatAreCutOffHideNobody(t *testing.T) {
	testkit.Long(t)
	for n := 2; n <= 8; n++ {
		for _, minority := range [][]int{{0}, {0, 1}} {
			if 2*len(minority) > n {
				continue
			}
			for _, lasts := range []time.Duration{20 * time.Second, 40 * time.Second, time.Minute, 2 * time.Minute} {
				c := warmCluster(n, uint64(n), fixedLink, nil)
				c.OnTrace = func(at *Node, e swim.TraceEvent) {
					if slices.Contains(minority, at.i) && e.Kind == swim.TraceHeld {
						t.Errorf("%d members: one of %d that were cut off for %v hides %s", n, len(minority), lasts, e.Node)
					}
				}
				for range 6 {
					c.Net.Partition(1, minority...)
					c.Run(lasts)
					c.Net.Heal()
					c.Run(20 * time.Second)
				}
			}
		}
	}
}

// The last of three members notices two crashes as quickly as one.
func TestLastOfThreeKnowsSoon(t *testing.T) {
	for seed := range uint64(20) {
		c := warmCluster(3, seed, fixedLink, nil)
		if took := c.untilAllKnow(t, (*Cluster).crash, c.Nodes[1:]); took > 6500*time.Millisecond {
			t.Errorf("seed %d: known after %v", seed, took)
		}
	}
}

// One of three members receives nothing for 10 s. It assumes that the others are gone, but still
// refutes.
func TestIsolatedOneOfThreeStaysAMember(t *testing.T) {
	for seed := range uint64(20) {
		c := warmCluster(3, seed, fixedLink, nil)
		left := c.countLeaves()
		c.Net.Cut(1, 0)
		c.Net.Cut(2, 0)
		c.Run(10 * time.Second)
		c.Net.Heal()
		c.Run(time.Minute)
		if left["n0"] > 0 || c.Disagreement() != "" {
			t.Errorf("seed %d: reported as gone: %v. %s", seed, left, c.Disagreement())
		}
	}
}
