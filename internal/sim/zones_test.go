//go:build !race

package sim

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The zones of these tests: 1 ms one way within a zone, and 5 ms between zones.

// layout says where the members are, and which nodes have set Config.Zone.
type layout struct {
	name  string
	zone  func(i int) int // of node i. A member in a negative zone does not name it.
	knows func(i int) bool
}

func inThree(i int) int  { return i % 3 }
func everyNode(int) bool { return true }

var (
	withoutZone = layout{"without Zone", inThree, func(int) bool { return false }}
	withZone    = layout{"with Zone", inThree, everyNode}
	halfKnow    = layout{"half of the nodes set Zone", inThree, func(i int) bool { return i%2 == 0 }}

	// Zone 0 has two thirds of the members. n1 is alone in its zone, and a twentieth name no zone.
	unevenZones = layout{"uneven zones", func(i int) int {
		switch {
		case i == 1:
			return 3
		case i%20 == 3:
			return -1
		}
		return []int{0, 1, 0, 0, 2, 0}[i%6]
	}, everyNode}
)

// The figures of the scenario.
const (
	zonesIdle      = "idle: bytes between zones, %"
	zonesUpdate    = "one update known to all, s (mean of 10)"
	zonesCrossing  = "100 changes/s: bytes between zones, %"
	zonesKB        = "100 changes/s: KB per node and second"
	zonesAll       = "100 changes/s: all know one after, s (median)"
	zonesLossy     = "the same with 5 % loss: not known to all after 1 s, %"
	zonesKilled    = "one killed process known to all, s"
	zonesSilent    = "one silent host known to all, s (n1)"
	zonesDead      = "a silent zone known to all, s"
	zonesCutOff    = "a zone is cut off for 20 s: false positives within the two sides"
	zonesSuspected = "two zones are cut from each other for 20 s: failed probes"
	zonesCutDeaths = "two zones are cut from each other for 20 s: false positives"
)

// TestZoneFigures prints a table for each layout.
func TestZoneFigures(t *testing.T) {
	if *membersFlag == 0 {
		t.Skip("needs -sim.members")
	}
	for _, l := range []layout{withoutZone, withZone, unevenZones} {
		z := (&scale{t: t, members: *membersFlag, seed: *seedFlag}).inZones(l)
		z.measureUpdates()
		z.crashes()
		z.cutLink()
		fmt.Fprintf(t.Output(), "| %d members | %s |\n|---|--:|\n", z.members, l.name)
		for _, what := range []string{zonesIdle, zonesUpdate, zonesCrossing, zonesKB, zonesAll, zonesLossy, zonesKilled, zonesSilent, zonesSuspected, zonesCutDeaths} {
			z.report(what, z.figures[what])
		}
	}
}

// zoned measures one layout.
type zoned struct {
	scale
	layout
}

func (s *scale) inZones(l layout) *zoned {
	return &zoned{scale{t: s.t, members: s.members, seed: s.seed, figures: map[string]float64{}}, l}
}

// cluster returns a cluster that has run for some seconds.
func (z *zoned) cluster() (c *Cluster) {
	o := z.options(z.members)
	o.Warm, o.Shared = true, true
	o.Zone = func(n *Node, m *swim.Node) string {
		if zone := z.zone(c.named(n, m.Name).i); zone >= 0 && z.knows(n.i) {
			return strconv.Itoa(zone)
		}
		return ""
	}
	c = New(o)
	c.Net.SetZoneLatency(4 * time.Millisecond)
	for _, n := range c.Nodes {
		c.Net.SetZone(n.i, z.zone(n.i))
		n.Core.SpreadPushPulls(epoch)
		c.wake(n)
	}
	c.Run(4 * time.Second) // until all idle connections are open
	return c
}

// inZone returns the numbers of the nodes in a zone.
func (z *zoned) inZone(zone int) (nodes []int) {
	for i := range z.members {
		if z.zone(i) == zone {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// crossing returns the percentage of the bytes that go from one zone to another while f runs.
func crossing(c *Cluster, f func()) float64 {
	total := func() (far, all float64) {
		for _, n := range c.Nodes {
			far, all = far+float64(c.Net.Load(n.i).FarBytes), all+float64(c.Net.Load(n.i).Bytes)
		}
		return far, all
	}
	farBefore, allBefore := total()
	f()
	far, all := total()
	return 100 * (far - farBefore) / (all - allBefore)
}

// measureUpdates measures an idle cluster. Then it measures how updates spread.
func (z *zoned) measureUpdates() {
	c := z.cluster()
	z.figures[zonesIdle] = crossing(c, func() { c.Run(16 * time.Second) })
	for _, n := range z.someMembers(c, 10) {
		z.figures[zonesUpdate] += z.spread(c, swim.NoticeUpdate, n, func() { c.updateMeta(n, 4) }) / 10
	}
	flow := func(k int) []*change { return z.changeInTurn(c, z.someMembers(c, min(k, z.members)), nil) }
	flow(100) // begins the load
	sent := z.traffic(c)
	var changes []*change
	z.figures[zonesCrossing] = crossing(c, func() { changes = flow(100) })
	_, bytes, _ := sent()
	z.figures[zonesKB] = bytes / 1000
	c.Run(time.Second)
	z.figures[zonesAll] = medianChange(changes).all

	lossy := fixedLink
	lossy.Loss = 0.05
	c.Net.SetDefault(lossy)
	changes = flow(200)
	c.Run(time.Second)
	z.figures[zonesLossy] = percentLate(changes, 1)
	z.check(c)
}

func (z *zoned) crashes() {
	c := z.cluster()
	killed, silent := c.Nodes[2], c.Nodes[1]
	z.figures[zonesKilled] = z.spread(c, swim.NoticeLeave, killed, func() { c.kill(killed) })
	z.figures[zonesSilent] = z.spread(c, swim.NoticeLeave, silent, func() { c.crash(silent) })
}

func (z *zoned) silentZone() { z.figures[zonesDead] = z.fallSilent(z.cluster(), z.inZone(2)) }

// fallSilent returns the seconds until all others know that these nodes have lost power.
func (z *zoned) fallSilent(c *Cluster, silent []int) float64 {
	missing := len(silent) * (z.members - len(silent))
	z.listen(c, func(_, about *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave && !about.up {
			missing--
		}
	})
	for _, i := range silent {
		c.crash(c.Nodes[i])
	}
	return z.until(c, 2*time.Minute, func() bool { return missing == 0 })
}

// TestSilentThird lets a third of the members fall silent at a random moment.
func TestSilentThird(t *testing.T) {
	testkit.Long(t)
	const members = 90
	runs := uint64(runsOf(4, 200))
	anyThird := func(_ *zoned, c *Cluster) []int { return c.rng.Perm(members)[:members/3] }
	fmt.Fprintf(t.Output(), "| 30 of 90 fall silent: all know, %d runs | median | worst |\n|---|--:|--:|\n", runs)
	for _, tt := range []struct {
		layout
		silent func(*zoned, *Cluster) []int
	}{
		{unevenZones, anyThird},
		{withZone, func(z *zoned, _ *Cluster) []int { return z.inZone(int(z.seed % 3)) }},
		{withoutZone, anyThird},
	}[:fewOrFull(1, 3)] {
		var took []float64
		for seed := range runs {
			z := (&scale{t: t, members: members, seed: seed}).inZones(tt.layout)
			c := z.cluster()
			c.Run(time.Duration(c.rng.Int64N(int64(3 * time.Second))))
			took = append(took, z.fallSilent(c, tt.silent(z, c)))
			if z.deaths > 0 {
				t.Errorf("%s, seed %d: %d false positives", tt.name, seed, z.deaths)
			}
		}
		median, worst := slices.Sorted(slices.Values(took))[runs/2], slices.Max(took)
		fmt.Fprintf(t.Output(), "| %s | %.1f s | %.1f s |\n", tt.name, median, worst)
		if worst > 16 || median > 11 {
			t.Errorf("%s: the median is %.1f s, and seed %d takes %.1f s", tt.name, median, slices.Index(took, worst), worst)
		}
	}
}

func (z *zoned) cutOff() {
	c := z.cluster()
	z.figures[zonesCutOff] = 0
	z.listen(c, func(n, about *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave && (z.zone(n.i) == 2) == (z.zone(about.i) == 2) {
			z.figures[zonesCutOff]++
		}
	})
	c.Net.Partition(1, z.inZone(2)...)
	c.Run(20 * time.Second)
	z.check(c)
}

// cutLink cuts the zones 1 and 2 from each other. Both still reach zone 0.
func (z *zoned) cutLink() {
	c := z.cluster()
	z.listen(c, nil)
	z.deaths, z.figures[zonesSuspected] = 0, 0
	c.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceProbeFailed {
			z.figures[zonesSuspected]++
		}
	}
	others := z.inZone(2)
	for _, a := range z.inZone(1) {
		for _, b := range others {
			c.Net.Cut(a, b)
			c.Net.Cut(b, a)
		}
	}
	c.Run(20 * time.Second)
	z.check(c)
	z.figures[zonesCutDeaths] = float64(z.deaths)
}

func TestZones(t *testing.T) {
	testkit.Long(t)
	s := &scale{t: t, members: 90, seed: 1}
	measure := func(l layout) map[string]float64 {
		z := s.inZones(l)
		z.measureUpdates()
		z.crashes()
		z.silentZone()
		z.cutOff()
		z.cutLink()
		return z.figures
	}
	without := measure(withoutZone)
	if without[zonesCrossing] < 60 || without[zonesSuspected] < 50 {
		t.Errorf("%s there is nothing to save: %v", withoutZone.name, without)
	}
	for _, tt := range []struct {
		layout
		crossing, suspect, slower float64
	}{
		{withZone, 30, 0, 1.1},
		{halfKnow, 50, without[zonesSuspected], 1.1},
		{unevenZones, 30, 0, 1.2}, // a member without a zone gets a third of the gossip, so it is the last to know
	} {
		got := measure(tt.layout)
		for what, limit := range map[string]float64{
			zonesCrossing: tt.crossing, zonesSuspected: tt.suspect, zonesCutOff: 0, zonesCutDeaths: 0,
			zonesUpdate: tt.slower * without[zonesUpdate], zonesAll: tt.slower * without[zonesAll], zonesKB: 1.1 * without[zonesKB],
			zonesKilled: 1.1 * without[zonesKilled], zonesSilent: 1.1 * without[zonesSilent], zonesDead: 1.2 * without[zonesDead],
		} {
			if got[what] > limit {
				t.Errorf("%s, %s: %.3g, want %.3g at most", tt.name, what, got[what], limit)
			}
		}
	}
}

// This is the worst effect of lies about zones: each node assumes that only the malicious members
// share its zone. So the malicious members get two thirds of all gossip. They answer pings, and
// have no gossip rounds.
func TestUpdatesPassMembersWithFalseZones(t *testing.T) {
	const members, maliciousMembers = 200, 5
	isMalicious := func(name string) bool { i, _ := strconv.Atoi(name[1:]); return i < maliciousMembers }
	c := New(Options{
		Nodes: members, Seed: 1, Link: fixedLink, Warm: true,
		Params: func(p *swim.Params) {
			if isMalicious(p.Name) {
				p.GossipNodes = 0
			}
		},
		Zone: func(n *Node, m *swim.Node) string { return strconv.FormatBool(m.Name == n.Name || isMalicious(m.Name)) },
	})
	c.Run(3 * time.Second)
	s := &scale{t: t, members: members}
	for _, n := range c.Nodes[maliciousMembers : maliciousMembers+10] {
		if took := s.spread(c, swim.NoticeUpdate, n, func() { c.updateMeta(n, 4) }); took > 1.5 {
			t.Errorf("the update of %s has taken %.2f s", n, took)
		}
	}
	n := c.Nodes[members-1]
	if took := s.spread(c, swim.NoticeLeave, n, func() { c.crash(n) }); took > 12 || s.deaths > 0 {
		t.Errorf("a crash has taken %.2f s, with %d false positives", took, s.deaths)
	}
}

// The random cases that are large enough for zones also pass with them.
func TestRandomFaultsWithZones(t *testing.T) {
	testkit.Long(t)
	for seed, ran := uint64(1), 0; ran < 10; seed++ {
		c := RandomCase(seed)
		if c.Nodes/c.Clusters < 10 {
			continue
		}
		ran++
		c.Settings["zones"] = strconv.Itoa(2 + ran%2)
		if r := c.Run(nil); r.Err != nil && r.Rule != ruleNamesake {
			t.Errorf("%v\n%v", r.Err, c)
		}
	}
}
