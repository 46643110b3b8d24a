//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover "Avoiding false positives" in docs/protocol.md.

// idleCores returns how many cores an idle cluster uses if nothing limits it.
func idleCores(nodes int) float64 {
	const lasts = 20 * time.Second
	c := warmCluster(nodes, 0, LocalLink, nil)
	c.limitCPU(1000)
	c.Run(lasts)
	return float64(c.Net.Work()) / float64(lasts)
}

// forbidDeaths makes each report of a death break a rule.
func (c *Cluster) forbidDeaths() {
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			c.broken(n, "reports that %s is gone", x.Node.Name)
		}
	}
}

// packetRate lets d pass, and returns how many packets a node has sent in a second.
func (c *Cluster) packetRate(d time.Duration) float64 {
	before := c.Net.Stats().Sent
	c.Run(d)
	return float64(c.Net.Stats().Sent-before) / d.Seconds() / float64(len(c.Nodes))
}

// untilIdle returns after how long the cluster is idle for ten seconds in a row, or a time beyond
// the limit. An idle node sends a ping and an ack each second, and hardly waits for the CPU.
func (c *Cluster) untilIdle(limit time.Duration) (took time.Duration) {
	const step = 2 * time.Second
	for passed := step; passed <= took+10*time.Second && took <= limit; passed += step {
		if rate := c.packetRate(step); rate < 1.8 || rate > 2.5 || c.Net.Waiting() > len(c.Nodes)/2 {
			took = passed
		}
	}
	return took
}

// All members share one CPU. The margin is their limit, divided by what they use when idle. Below 1
// they still fit, because a busy CPU saves the cost of waking up.
func TestOverloadEndsByItself(t *testing.T) {
	testkit.Slow(t)
	massStart := func(nodes int, seed uint64, _ float64) *Cluster {
		c := New(Options{Nodes: nodes, Seed: seed, Link: LocalLink})
		c.forbidDeaths()
		c.StartAll()
		return c
	}
	squeeze := func(nodes int, seed uint64, idle float64) *Cluster {
		c := warmCluster(nodes, seed, LocalLink, nil)
		c.forbidDeaths()
		c.limitCPU(idle / 5)
		c.Run(10 * time.Second)
		return c
	}
	for _, tt := range []struct {
		what   string
		begin  func(nodes int, seed uint64, idle float64) *Cluster
		nodes  int
		margin float64
		most   time.Duration
		rare   bool // only with -sim.detect
	}{
		{"a mass start", massStart, 120, 1.25, 45 * time.Second, false},
		{"a mass start", massStart, 30, 1.1, 45 * time.Second, false},
		{"a mass start", massStart, 120, 1.1, 45 * time.Second, true},
		{"a mass start", massStart, 120, 2, 45 * time.Second, true},
		{"a mass start", massStart, 120, 0.5, 2 * time.Minute, true},
		{"a mass start", massStart, 300, 1.25, 90 * time.Second, true},
		{"10 s on a fifth of the need", squeeze, 60, 1.1, 20 * time.Second, false},
	} {
		if tt.rare && !*detectFlag {
			continue
		}
		idle := idleCores(tt.nodes)
		var took []time.Duration
		for seed := range uint64(runsOf(1, 20)) {
			c := tt.begin(tt.nodes, seed, idle)
			c.limitCPU(tt.margin * idle)
			d := c.untilIdle(tt.most)
			if d > tt.most {
				t.Errorf("%s, %d members, margin %v, seed %d: not idle after %v; %d events wait", tt.what, tt.nodes, tt.margin, seed, tt.most, c.Net.Waiting())
				break
			}
			took = append(took, d)
			// Updates that gossip has missed come with a push/pull.
			if !c.RunUntil(5*time.Minute, time.Second, func() bool { return c.Disagreement() == "" }) {
				t.Errorf("%s, %d members, margin %v, seed %d: %s", tt.what, tt.nodes, tt.margin, seed, c.Disagreement())
			}
			c.must(t)
		}
		t.Logf("%s, %d members, margin %v: idle after %v (%v)", tt.what, tt.nodes, tt.margin, durationQuantile(took, 0.5), durationQuantile(took, 1))
	}
}

// Round trips are longer than ProbeTimeout for good. Probes must not use indirect pings each time,
// and a silent member must still be found: within a suspicion, and the three probes that begin and
// confirm it.
func TestSlowLinksCostNoPackets(t *testing.T) {
	const nodes = 12
	for _, rtt := range []time.Duration{600 * time.Millisecond, 900 * time.Millisecond, 1500 * time.Millisecond} {
		var took []time.Duration
		for seed := range uint64(runsOf(3, 50)) {
			c := warmCluster(nodes, seed, simnet.Link{Latency: simnet.Delay{Min: rtt * 19 / 40, Spread: rtt / 20}}, nil)
			c.forbidDeaths()
			c.Run(time.Minute)
			if rate := c.packetRate(10 * time.Second); rate > 2.2 {
				t.Errorf("round trips of %v, seed %d: a node sends %.1f packets a second", rtt, seed, rate)
			}
			c.must(t)
			c.OnNotice = nil
			took = append(took, c.untilAllKnow(t, (*Cluster).crash, c.Nodes[:1]))
		}
		t.Logf("round trips of %v: all know of a silent member after %v (%v)", rtt, durationQuantile(took, 0.5), durationQuantile(took, 1))
		lan := swim.LAN()
		if most := lan.ConfirmedSuspicion(nodes) + 3*(lan.ProbeInterval+3*rtt); durationQuantile(took, 0.5) > most {
			t.Errorf("round trips of %v: the median is more than %v", rtt, most)
		}
	}
}
