package core

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// tellZones does what the shell does, and returns the number of members whose zone the core asked for. This node
// is in zone "a", and the metadata of other members is their zone.
func tellZones(s *Core) int {
	nodes := s.TakeUnzoned(math.MaxInt)
	for _, n := range nodes {
		if n.Name == "me" && n.Meta == nil {
			s.SetZone(n.Name, "a")
		} else {
			s.SetZone(n.Name, string(n.Meta))
		}
	}
	return len(nodes)
}

func aliveIn(i int, incarnation uint32, zone string) *wire.Alive {
	a := testkit.Alive(fmt.Sprint("m", i), incarnation, byte(i))
	a.Meta = []byte(zone)
	return a
}

// zonedCore returns a core with 90 other members, which take the zones in turn.
func zonedCore(zones []string, change func(*swim.Params)) (*Core, time.Time) {
	s, now := unzonedCore(zones, change)
	tellZones(s)
	return s, now
}

// unzonedCore is zonedCore before the shell has named any zone.
func unzonedCore(zones []string, change func(*swim.Params)) (*Core, time.Time) {
	s, now := loneCore(change)
	for i := range 90 {
		s.handleAlive(now, aliveIn(i, 1, zones[i%len(zones)]))
	}
	s.ForgetUpdates()
	return s, now
}

func zoneOf(s *Core, name string) string { return string(s.table.Named(name).Record().Meta) }

func TestZoningCountsLiveMembersAndNamesTheSelection(t *testing.T) {
	s, now := zonedCore([]string{"a", "b", ""}, func(*swim.Params) {})
	for _, name := range []string{"m0", "m2"} {
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(name)})
		s.acceptLeave(now, s.table.Named(name))
	}
	if got, want := s.Zoning(), (swim.Zoning{Preferred: 30, Warning: "Zone returns no zone for 29 of the members"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	s.Select(swim.Selection{Preferred: "m1"})
	if got, want := s.Zoning(), (swim.Zoning{Preferred: 0, Warning: "its zone is not preferred: NodeSelection comes first"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTwoOfThreeTargetsAreInTheZone(t *testing.T) {
	alone := slices.Repeat([]string{"b"}, 90)
	copy(alone, slices.Repeat([]string{"a"}, smallestZone-2))
	for name, tt := range map[string]struct {
		zones       []string
		selection   swim.Selection
		least, most int // percent in zone a
	}{
		"three zones":     {[]string{"a", "b", "c"}, swim.Selection{}, 70, 84}, // 2/3 + 1/9
		"a small zone":    {alone, swim.Selection{}, 0, 10},
		"a NodeSelection": {[]string{"a", "b", "c"}, swim.Selection{Pool: map[string]bool{"m1": true, "m2": true, "m4": true}}, 0, 0},
	} {
		s, now := zonedCore(tt.zones, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
		s.Select(tt.selection)
		var told, pushPull []string
		for i := range uint32(100) {
			s.handleAlive(now, aliveIn(1, 2+i, "b"))
			now = observe(s, now, gossip.PatternLasts, func(fx *swim.Effects) {
				for _, d := range fx.Datagrams {
					told = append(told, d.To.Name)
				}
			})
			for range 10 {
				pushPull = append(pushPull, s.pushPullTargets(now, 1)[0].Name())
			}
		}
		for what, targets := range map[string][]string{"gossip": told, "push/pulls": pushPull} {
			all := len(targets)
			near := len(slices.DeleteFunc(targets, func(name string) bool { return zoneOf(s, name) != "a" }))
			if 100*near < tt.least*all || 100*near > tt.most*all {
				t.Errorf("%s: %d of %d targets of %s are in the zone", name, near, all, what)
			}
		}
	}
}

// The first transmission ignores zones, so updates reach every member even if the nodes disagree about zones.
func TestFirstTransmissionIgnoresZones(t *testing.T) {
	quiet := func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 }
	with, now := zonedCore([]string{"a", "b", "c"}, quiet)
	without, _ := unzonedCore([]string{"a", "b", "c"}, quiet)
	for i := range uint32(20) {
		var first [2]swim.Endpoint
		for k, s := range []*Core{with, without} {
			s.handleAlive(now, aliveIn(1, 2+i, "b"))
			observe(s, now, time.Minute, func(fx *swim.Effects) {
				if len(fx.Datagrams) > 0 && first[k].Name == "" {
					first[k] = fx.Datagrams[0].To
				}
			})
		}
		now = now.Add(time.Minute)
		if first[0] != first[1] {
			t.Fatalf("the first packet goes to %s with zones, and to %s without", first[0].Name, first[1].Name)
		}
	}
}

// A third of the packets ignore zones, and a member without a zone gets only these. So their targets must follow
// the pattern, and must not be random.
func TestSecondRoundHasATargetInThePatternOfAll(t *testing.T) {
	s, now := zonedCore([]string{"a", "b", "c"}, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	for i := range uint32(20) {
		now = pass(s, now, now.Truncate(gossip.PatternLasts).Add(6*gossip.PatternLasts).Sub(now))
		s.handleAlive(now, aliveIn(1, 2+i, "b"))
		var told []string
		now = observe(s, now, time.Second, func(fx *swim.Effects) {
			for _, d := range fx.Datagrams {
				told = append(told, d.To.Name)
			}
		})
		want := s.table.PresentAfter(s.self, gossip.PatternDistance(now, anywhereEvery, (s.pacer.TransmitLimit()+1)/gossip.PatternStep, s.table.Live()))
		if len(told) < gossip.FreshPackets || told[anywhereEvery] != want.Name() {
			t.Fatalf("packets to %v, want the fourth to %s", told, want.Name())
		}
	}
}

func TestOneIndirectPingPeerIsFromAThirdZone(t *testing.T) {
	malicious := slices.Repeat([]string{"a", "b"}, 45)
	malicious[0] = "c"
	for name, tt := range map[string]struct {
		zones       []string
		least, most int // of 300 probes, those with an indirect-ping peer in zone c
	}{
		"three zones":                    {[]string{"a", "b", "c"}, 300, 300},
		"one member claims a third zone": {malicious, 0, 300 * (thirdZoneTries + 3) / 90},
	} {
		s, now := zonedCore(tt.zones, nil)
		third := 0
		for range 300 {
			p := &probe{member: s.table.Named("m1"), deadline: now.Add(time.Second)}
			p.sendIndirectPings(s, now)
			if slices.ContainsFunc(p.indirectPeers, func(h indirectPeer) bool { return zoneOf(s, h.member.Name()) == "c" }) {
				third++
			}
			if h := p.indirectPeers; len(h) != 3 {
				t.Fatalf("%s: %d peers for indirect pings, want 3", name, len(h))
			} else if h[0] == h[1] || h[0] == h[2] || h[1] == h[2] {
				t.Fatalf("%s: peers for indirect pings = %v, want three different ones", name, h)
			}
		}
		if third < tt.least || third > tt.most {
			t.Errorf("%s: %d probes had an indirect-ping peer in zone c, want %d to %d", name, third, tt.least, tt.most)
		}
	}
}

func TestZoneIsAskedOnceForEachRecord(t *testing.T) {
	s, now := zonedCore([]string{"a", "b", "c"}, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	leave := func(name string) {
		s.handleDead(now, &wire.Dead{Incarnation: 9, Node: []byte(name), From: []byte(name)})
		s.acceptLeave(now, s.table.Named(name))
	}
	var taken []*swim.Node
	for _, step := range []struct {
		what        string
		do          func()
		asked, near int
	}{
		{"nothing", func() {}, 0, 31},
		{"a suspicion", func() { s.handleSuspect(now, &wire.Suspect{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")}) }, 0, 31},
		{"a refutation", func() { s.handleAlive(now, aliveIn(0, 2, "a")) }, 0, 31},
		{"two updates of one member", func() { s.handleAlive(now, aliveIn(1, 2, "c")); s.handleAlive(now, aliveIn(1, 3, "a")) }, 1, 32},
		{"a new member", func() { s.handleAlive(now, aliveIn(90, 1, "a")) }, 1, 33},
		{"a leave", func() { leave("m3") }, 0, 32},
		{"a return", func() { s.handleAlive(now, aliveIn(3, 10, "a")) }, 0, 33},
		{"an update while the shell asks", func() {
			s.handleAlive(now, aliveIn(6, 2, "b"))
			s.TakeUnzoned(1)
			s.handleAlive(now, aliveIn(6, 3, "c"))
			s.SetZone("m6", "b")
		}, 1, 32},
		{"members are reaped before and while the shell asks", func() {
			s.handleAlive(now, aliveIn(0, 3, "b"))
			s.handleAlive(now, aliveIn(9, 2, "b"))
			taken = s.TakeUnzoned(1)
			leave("m0")
			leave("m9")
			now = pass(s, now, time.Minute)
			s.SetZone(taken[0].Name, "a")
		}, 0, 30},
		{"this node moves", func() { s.UpdateMeta(now, []byte("c")) }, 1, 32},
		{"this node has no zone", func() { s.UpdateMeta(now, []byte{}); s.TakeUnzoned(1); s.SetZone("me", "") }, 0, 0},
	} {
		step.do()
		asked := tellZones(s)
		if near := s.table.Near(); asked != step.asked || near != step.near {
			t.Errorf("%s: asked about %d members, and %d are near, want %d and %d", step.what, asked, near, step.asked, step.near)
		}
		if err := s.Check(); err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
	}
}

// With a short GossipToTheDeadTime, a member can be reaped while its probe waits for the ack.
func TestTheTargetOfAProbeIsReaped(t *testing.T) {
	s, now := zonedCore([]string{"a", "b", "c"}, func(p *swim.Params) { p.GossipToDead = 0 })
	m := s.table.Named("m1")
	s.startProbe(now, m)
	s.markGone(now, m, swim.Left)
	now = observe(s, now, s.p.ProbeInterval, func(*swim.Effects) {})
	if err := s.CheckAt(now); err != nil || s.table.Named("m1") != nil {
		t.Errorf("m1 is %v: %v", s.table.Named("m1"), err)
	}
}
