//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// outage takes a node's network away for a while. Each kind is a list of faults that begin together.
func (c *Cluster) outage(n *Node, lasts time.Duration, kind []Fault) {
	for _, f := range kind {
		f.At, f.Nodes, f.Lasts = c.Net.Now(), []int{n.i}, lasts
		c.Schedule(f)
	}
}

// Without idle connections, no outage of three seconds is a death, because the shortest suspicion
// has four.
func TestShortOutagesCauseNoFalseDeath(t *testing.T) {
	testkit.Long(t)
	rejects := Fault{Verb: "firewall"}
	for name, tt := range map[string]struct {
		proxy  bool // the node is behind a proxy, which dies when the outage begins
		faults []Fault
	}{
		"a firewall resets the neighbours' ends": {false, []Fault{{Verb: "firewall", Share: 1, Word: "unseen"}}},
		"a policy agent restarts":                {false, []Fault{{Verb: "firewall", Share: 1}, {Verb: "mute"}}},
		"the container's network restarts":       {true, []Fault{rejects, {Verb: "mute"}}},
		"a sidecar dies during a stall":          {true, []Fault{rejects, {Verb: "pause", Word: "stopped"}}},
	} {
		for _, size := range []int{2, 3, 8, 32} {
			for seed := range uint64(runsOf(3, 100)) {
				c := warmCluster(size, seed, LocalLink, nil)
				left := c.countLeaves()
				for _, lasts := range []time.Duration{300 * time.Millisecond, time.Second, 3 * time.Second, 300 * time.Millisecond} {
					hit := c.randomNodes(1 + size/8)
					var proxies []func()
					for _, n := range hit {
						if tt.proxy {
							proxies = append(proxies, c.startProxy(n))
						}
					}
					c.Run(10 * time.Second)
					for _, die := range proxies {
						die()
					}
					for _, n := range hit {
						c.outage(n, lasts, tt.faults)
					}
					c.Run(10 * time.Second)
				}
				// A preemptive refutation during the outage is lost, and a push/pull brings its
				// incarnation.
				c.Run(time.Minute)
				if len(left) > 0 || c.Disagreement() != "" {
					t.Errorf("%s, %d members, seed %d: reported as gone: %v. %s", name, size, seed, left, c.Disagreement())
				}
			}
		}
	}
}

// The idle connections that a member behind a proxy has opened itself still tell of its crash.
func TestCrashBehindAProxyIsWitnessed(t *testing.T) {
	c := warmCluster(8, 0, fixedLink, nil)
	n := c.Nodes[1]
	c.startProxy(n)
	c.Run(10 * time.Second)
	if len(n.idleConns) != 2 || n.Core.Witnessing(c.now(n)) != swim.Witnessed {
		t.Errorf("%d idle connections, witnessing %v", len(n.idleConns), n.Core.Witnessing(c.now(n)))
	}
	if took := c.untilAllKnow(t, killBehindProxy, []*Node{n}); took > 2200*time.Millisecond {
		t.Errorf("known to all after %v", took)
	}
}

func TestNodeKnowsWhyItsCrashWouldHaveNoWitness(t *testing.T) {
	oneWithIdleConns := func(p *swim.Params) {
		if p.Name > "n1" {
			p.Wires = 0
		}
	}
	mesh := func(c *Cluster) {
		for _, n := range c.Nodes {
			c.startProxy(n)
		}
		c.Run(10 * time.Second)
	}
	reset := func(c *Cluster) {
		c.firewallResets(c.Nodes[0], 1, false)
		c.Run(20 * time.Millisecond)
	}
	for name, tt := range map[string]struct {
		size   int
		params func(*swim.Params)
		then   func(*Cluster)
		want   swim.Witnessing
	}{
		"alone":                     {1, nil, nil, swim.Witnessed},
		"two":                       {2, nil, nil, swim.Witnessed},
		"eight":                     {8, nil, nil, swim.Witnessed},
		"switched off":              {8, switchOff("idle connections"), nil, swim.WiresOff},
		"one with idle connections": {8, oneWithIdleConns, nil, swim.TooFewWithWires},
		"service mesh":              {8, nil, mesh, swim.WiresProxied},
		"just reset":                {8, nil, reset, swim.WiresNotOpen},
	} {
		c := warmCluster(tt.size, 0, LocalLink, tt.params)
		if tt.then != nil {
			tt.then(c)
		}
		if got := c.Nodes[0].Core.Witnessing(c.now(c.Nodes[0])); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

// A proxy that is not found can imitate a crash. Its member must not be held for that, however often it happens.
func TestRefutedCrashesHoldNobody(t *testing.T) {
	for _, tt := range []struct {
		lasts  time.Duration
		faults []Fault
	}{
		{300 * time.Millisecond, []Fault{{Verb: "reject", Share: 1}, {Verb: "mute"}}},
		{2500 * time.Millisecond, []Fault{{Verb: "reset", Share: 1}, {Verb: "pause", Word: "stopped"}}},
	} {
		c := warmCluster(8, 0, LocalLink, nil)
		left := c.countLeaves()
		for i := range 12 {
			c.outage(c.Nodes[1], tt.lasts, tt.faults)
			c.Run(10 * time.Second)
			for _, n := range c.Nodes {
				if !n.Core.Member("n1").Shown {
					t.Fatalf("%s hides the member after %d outages of %v", n, i+1, tt.lasts)
				}
			}
		}
		if left["n1"] < 8*len(c.Nodes[1:]) {
			t.Errorf("outages of %v have caused only %d reports", tt.lasts, left["n1"])
		}
	}
}

// After a stall of the whole host, all nodes wait longer for acks. That must not delay what idle
// connections find.
func TestKillAfterAStallIsKnownAsSoon(t *testing.T) {
	for seed := range uint64(10) {
		c := warmCluster(8, seed, fixedLink, nil)
		for _, n := range c.Nodes {
			c.Schedule(Fault{At: c.Net.Now(), Verb: "pause", Word: "stopped", Nodes: []int{n.i}, Lasts: 3 * time.Second})
		}
		c.Run(3500 * time.Millisecond)
		if took := c.untilAllKnow(t, (*Cluster).kill, c.randomNodes(1)); took > 200*time.Millisecond {
			t.Errorf("seed %d: known to all after %v", seed, took)
		}
	}
}
