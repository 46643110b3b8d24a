//go:build !race

package sim

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
)

var mapInFull = flag.Bool("sim.map", false, "test the latency map with 40 seeds for each fault, and for whole days")

func mapSize[T any](short, full T) T {
	if *mapInFull {
		return full
	}
	return short
}

// mapped is a cluster in which n0 draws the map, as package status does. Node i is in the rack i % racks.
type mapped struct {
	*Cluster
	links   *linkmap.Map
	racks   int
	group   func(rack int) string
	members []linkmap.Member // by number
	alerts  []linkmap.Alert
}

func newMapped(nodes, racks int, seed uint64, loss float64) *mapped {
	link := LocalLink
	link.Loss = loss
	m := &mapped{racks: racks, group: func(rack int) string { return fmt.Sprint("r", rack) }}
	m.Cluster = New(Options{Nodes: nodes, Seed: seed, Link: link, Warm: true, Params: func(p *swim.Params) {
		p.ProbeHistory = time.Hour
		if nodes > 100 {
			p.PushPullInterval = 0 // it would take most of the test's time
		}
	}})
	return m
}

func (m *mapped) time() time.Time { return m.now(m.Nodes[0]) }

// collect begins to draw the map, and calls Judge regularly. pause is the time between two calls.
func (m *mapped) collect(pause time.Duration) {
	n := m.Nodes[0]
	m.links = linkmap.New(m.time(), linkmap.Options{Self: n.Name})
	for i, other := range m.Nodes {
		m.members = append(m.members, linkmap.Member{Name: other.Name, Group: m.group(i % m.racks), Since: epoch})
	}
	m.OnNotice = func(at *Node, x swim.Notice) {
		if at == n && x.Kind.ChangesList() {
			member := &m.members[m.named(n, x.Node.Name).i]
			member.State = x.Node.State
			if x.Kind != swim.NoticeChanged {
				member.Since = m.time()
			}
		}
	}
	m.every(pause, func() {
		m.links.SetMembers(m.members)
		m.alerts = append(m.alerts, m.links.Judge(m.time())...)
	})
	m.every(100*time.Millisecond, func() {
		for _, r := range m.links.Requests(m.time()) {
			if to := n.Core.Find(r.Member); to == nil {
				m.links.Handle(m.time(), r, nil)
			} else if to.Name == n.Name {
				m.links.Handle(m.time(), r, n.Core.ReadLog(m.time(), r.Want, packetSize))
			} else {
				m.waits[ticket{n, n.generation, n.Core.PingFor(m.time(), to, r.Want)}] = func(how swim.Completion) { m.links.Handle(m.time(), r, []byte(how.Got)) }
			}
		}
		m.perform(n)
	})
}

func (c *Cluster) every(pause time.Duration, f func()) {
	f()
	c.After(pause, func() { c.every(pause, f) })
}

func (m *mapped) rack(racks ...int) (nodes []int) {
	for i := range m.Nodes {
		if slices.Contains(racks, i%m.racks) {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// oneWay calls f for each link from one set to the other. nil means all other nodes.
func (m *mapped) oneWay(from, to []int, f func(a, b int)) {
	in := func(set, other []int, i int) bool {
		return slices.Contains(set, i) || set == nil && !slices.Contains(other, i)
	}
	for a := range m.Nodes {
		for b := range m.Nodes {
			if in(from, to, a) && in(to, from, b) {
				f(a, b)
			}
		}
	}
}

func (m *mapped) bothWays(a, b []int, f func(a, b int)) {
	m.oneWay(a, b, f)
	m.oneWay(b, a, f)
}

// lose returns a function that makes a link lossy. If it is applied both ways, that share of the round trips is lost.
func (m *mapped) lose(share float64) func(a, b int) {
	link := LocalLink
	link.Loss = 1 - math.Sqrt(1-share)
	return func(a, b int) { m.Net.SetLink(a, b, &link) }
}

func (m *mapped) delay(more time.Duration) func(a, b int) {
	link := LocalLink
	link.Latency.Min += more
	return func(a, b int) { m.Net.SetLink(a, b, &link) }
}

func (m *mapped) found() string {
	var all []string
	for _, f := range m.links.Findings() {
		all = append(all, fmt.Sprint(f.Kind, f.Where, f.Other))
	}
	return strings.ReplaceAll(strings.Join(all, " "), " []", "")
}

func (m *mapped) matrix(t *testing.T, age time.Duration, members bool) *linkmap.Matrix {
	x, err := m.links.Matrix(linkmap.View{From: m.time().Add(-age), Until: m.time(), OpenAll: members})
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func TestMapShowsKnownDelays(t *testing.T) {
	testkit.Long(t)
	// The second map is opened late, and one sample cannot hold a probe of each member. So the map must ask for
	// probelog.Row.
	for _, tt := range []struct{ nodes, before, after int }{{100, 0, 200}, {200, 300, 6}} {
		m := newMapped(tt.nodes, 10, 1, 0)
		oneWay := func(a, b int) time.Duration { return time.Duration(50+7*a+90*b) * time.Microsecond }
		m.oneWay(nil, nil, func(a, b int) { m.Net.SetLink(a, b, &simnet.Link{Latency: simnet.Delay{Min: oneWay(a, b)}}) })
		m.Run(time.Duration(tt.before) * time.Second)
		m.collect(time.Hour)
		m.Run(time.Duration(tt.after) * time.Second)
		x, worst := m.matrix(t, 10*time.Minute, true), 0.0
		for i, from := range x.Places {
			for j, to := range x.Places {
				if a, b := m.named(m.Nodes[0], from.Member).i, m.named(m.Nodes[0], to.Member).i; a != b {
					worst = max(worst, math.Abs(float64(x.Cell(i, j).Last)/float64(oneWay(a, b)+oneWay(b, a))-1))
				}
			}
		}
		t.Logf("%+v: the worst cell is %.1f %% off", tt, 100*worst)
		if worst > 0.06 {
			t.Errorf("%+v: the worst cell is %.1f %% off, want at most 6 %%", tt, 100*worst)
		}
		if len(x.Places) != tt.nodes {
			t.Errorf("%+v: the map has %d places, want %d", tt, len(x.Places), tt.nodes)
		}
	}
}

func TestMapNamesTheFault(t *testing.T) {
	testkit.Long(t)
	for _, tt := range []struct {
		name, want string
		fault      func(m *mapped)
	}{
		{"host dead", "host[n17]", func(m *mapped) { m.crash(m.Nodes[17]) }},
		{"process killed", "host[n17]", func(m *mapped) { m.kill(m.Nodes[17]) }},
		{"rack cut off", "group[r3]", func(m *mapped) { m.Net.Partition(1, m.rack(3)...) }},
		{"both", "group[r3] host[n17]", func(m *mapped) { m.crash(m.Nodes[17]); m.Net.Partition(1, m.rack(3)...) }},
		{"own rack cut off", "group[r0]", func(m *mapped) { m.Net.Partition(1, m.rack(0)...) }},
		{"rack loses 10", "group[r3]", func(m *mapped) { m.bothWays(m.rack(3), nil, m.lose(0.1)) }},
		{"link cut", "link[r3] [r5]", func(m *mapped) { m.bothWays(m.rack(3), m.rack(5), m.Net.Cut) }},
		{"link loses 30", "link[r3] [r5]", func(m *mapped) { m.bothWays(m.rack(3), m.rack(5), m.lose(0.3)) }},
		{"host loses 20", "host[n17]", func(m *mapped) { m.bothWays([]int{17}, nil, m.lose(0.2)) }},
		{"this node loses 30", "host[n0]", func(m *mapped) { m.bothWays([]int{0}, nil, m.lose(0.3)) }},
		{"two halves", "split[r5 r6 r7 r8 r9] [r0 r1 r2 r3 r4]", func(m *mapped) { m.Net.Partition(1, m.rack(5, 6, 7, 8, 9)...) }},
		{"four links cut", "split[r1 r2] [r3 r4]", func(m *mapped) { m.bothWays(m.rack(1, 2), m.rack(3, 4), m.Net.Cut) }},
		{"all lose 20", "network[]", func(m *mapped) { m.oneWay(nil, nil, m.lose(0.2)) }},
		{"host slow", "host[n17]", func(m *mapped) { m.bothWays([]int{17}, nil, m.delay(10*time.Millisecond)) }},
		{"rack slow", "group[r3]", func(m *mapped) { m.bothWays(m.rack(3), nil, m.delay(10*time.Millisecond)) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			seeds, right, alerts := mapSize(2, 40), [6]int{}, 0
			for seed := range seeds {
				m := newMapped(100, 10, uint64(seed), 0.001)
				m.Run(3*time.Minute + time.Duration(seed)*time.Second)
				m.collect(5 * time.Second)
				m.Run(10*time.Second + time.Millisecond)
				tt.fault(m)
				for i := range right {
					m.Run(10 * time.Second)
					if m.found() == tt.want {
						right[i]++
					}
				}
				alerts += len(m.alerts)
				if m.found() != tt.want {
					t.Logf("seed %d: %s", seed, m.found())
				} else if seed == 0 {
					t.Log(m.links.Findings()[0].Text)
				}
			}
			t.Logf("right of %d, every 10 s: %v; %d alerts", seeds, right, alerts)
			if right[5] < seeds-seeds/40 {
				t.Errorf("after a minute, %d of %d runs find %q, want at least %d", right[5], seeds, tt.want, seeds-seeds/40)
			}
		})
	}
}

func TestMapOfAHealthyClusterHasNoFinding(t *testing.T) {
	testkit.Long(t)
	for _, size := range [][2]int{{100, 10}, {24, 4}, {5, 1}} {
		m := newMapped(size[0], size[1], 1, 0.01)
		m.collect(5 * time.Second)
		if m.RunUntil(mapSize(20*time.Minute, 24*time.Hour), 5*time.Second, func() bool { return m.found() != "" }) {
			t.Errorf("%d members, after %v: %+v", size[0], m.Net.Now(), m.links.Findings())
		}
		all := m.links.Series(linkmap.Place{}, linkmap.Place{}, epoch, m.time(), 2)
		c := all[0]
		if c.Loss() < 0.01 || c.Loss() > 0.03 {
			t.Errorf("%d members, the first half of the time: loss = %.4f, want 0.01 to 0.03", size[0], c.Loss())
		}
		if c.Worst < c.P50 {
			t.Errorf("%d members, the first half of the time: the worst round trip, %v, is below the median, %v", size[0], c.Worst, c.P50)
		}
		if c.Samples+all[1].Samples > 2_200_000 {
			t.Errorf("%d members: %d samples in all, want at most 2,200,000", size[0], c.Samples+all[1].Samples)
		}
	}
}

func TestMapNamesTheDirection(t *testing.T) {
	testkit.Long(t)
	for _, tt := range []struct {
		from, to int
		want     string
	}{
		{3, 5, "packets from r3 to r5 are lost"},
		{5, 3, "packets from r5 to r3 are lost"},
		{0, 5, "packets from r0 to r5 are lost"}, // the collector is in r0, and cannot read the logs of r5
		{5, 0, "the direction is not known yet"}, // from r0 it looks like a cut in both directions
	} {
		for seed := range mapSize[uint64](1, 20) {
			m := newMapped(100, 10, seed, 0.001)
			m.collect(5 * time.Second)
			m.Run(time.Minute + time.Duration(seed)*time.Second)
			m.oneWay(m.rack(tt.from), m.rack(tt.to), m.Net.Cut)
			m.Run(time.Minute)
			if found := m.links.Findings(); len(found) != 1 || !strings.HasSuffix(found[0].Text, tt.want) {
				t.Errorf("%+v, seed %d: %+v", tt, seed, found)
			}
			m.Net.Heal()
			m.Run(2 * time.Minute)
			x := m.matrix(t, 10*time.Minute, false)
			with, against := x.Cell(tt.from, tt.to), x.Cell(tt.to, tt.from)
			if min(with.LostThere, against.LostBack) < 25 {
				t.Errorf("%+v, seed %d, after healing: %d and %d losses in the direction of the cut, want at least 25 each", tt, seed, with.LostThere, against.LostBack)
			}
			if with.LostBack+against.LostThere > 5 {
				t.Errorf("%+v, seed %d, after healing: %d losses in the other direction, want at most 5", tt, seed, with.LostBack+against.LostThere)
			}
			if with.Unreachable {
				t.Errorf("%+v, seed %d, after healing: the link is still unreachable", tt, seed)
			}
			if len(m.alerts) != 2 || !m.alerts[1].Recovered {
				t.Errorf("%+v, seed %d, after healing: alerts = %+v, want one and its recovery", tt, seed, m.alerts)
			}
		}
	}
}

func TestMapOfAThousandMembers(t *testing.T) {
	testkit.Long(t)
	// The collector's traffic is the difference between two runs.
	var extra [1000]float64 // bytes a second that each node sends for the map
	for run, sign := range []float64{-1, 1} {
		m := newMapped(1000, 20, 1, 0)
		lossy := LocalLink
		lossy.Loss = 0.01
		m.oneWay(m.rack(3), m.rack(5), func(a, b int) { m.Net.SetLink(a, b, &lossy) })
		if run == 1 {
			m.collect(time.Minute)
		}
		m.Run(time.Minute)
		for i := range extra {
			extra[i] -= sign * float64(m.Net.Load(i).Bytes) / 120
		}
		m.Run(2 * time.Minute)
		for i := range extra {
			extra[i] += sign * float64(m.Net.Load(i).Bytes) / 120
		}
		if run == 0 {
			continue
		}
		m.Run(7 * time.Minute)
		x := m.matrix(t, 10*time.Minute, false)
		shown := 0
		for i := range 400 {
			pair, c := x.Places[i/20].Group+x.Places[i%20].Group, x.Cell(i/20, i%20)
			lossy := pair == "r3r5" || pair == "r5r3"
			if lossy {
				shown += c.Lost
				t.Logf("%s: %.2f %% of %d", pair, 100*c.Loss(), c.Samples+c.Lost)
			}
			if lossy && c.Loss() < 0.005 || !lossy && c.Loss() > 0.002 {
				t.Errorf("%s: loss = %.4f, want at least 0.005 between r3 and r5, and at most 0.002 elsewhere", pair, c.Loss())
			}
			if c.P99 == 0 {
				t.Errorf("%s: P99 = 0, want a round-trip time", pair)
			}
		}
		// So few losses vary by a fifth from run to run, so the map is compared with what the network has really lost.
		if lost := float64(m.Net.Stats().Lost); math.Abs(float64(shown)-lost) > lost/10 {
			t.Errorf("the map shows %d lost probes, and the network has lost %.0f packets", shown, lost)
		}
	}
	in, most := 0.0, slices.Max(extra[1:])
	for _, bytes := range extra[1:] {
		in += bytes
	}
	t.Logf("bytes a second: %.0f to the collector, %.0f from it, at most %.1f from a member", in, extra[0], most)
	if in > 20_000 || most > 25 {
		t.Errorf("%.0f bytes a second to the collector, and up to %.1f from a member; want at most 20,000 and 25", in, most)
	}
}

func TestSlowZonePairRaisesOneAlert(t *testing.T) {
	testkit.Long(t)
	for seed := range mapSize[uint64](1, 10) {
		m := newMapped(60, 6, seed, 0.001)
		m.group = func(rack int) string { return fmt.Sprintf("%c/r%d", 'a'+rack/2, rack) }
		m.Run(time.Hour)
		m.collect(5 * time.Second)
		m.Run(time.Duration(1+seed) * time.Minute)
		for i, more := range []time.Duration{500 * time.Microsecond, 0} { // the round trip is 2 ms
			m.bothWays(m.rack(2, 3), m.rack(4, 5), m.delay(more))
			began := m.Net.Now()
			if !m.RunUntil(time.Duration(5+i)*time.Minute, time.Second, func() bool { return len(m.alerts) > i }) {
				t.Fatalf("seed %d: no alert number %d", seed, i+1)
			}
			t.Logf("after %v: %s", m.Net.Now()-began, m.alerts[i].Text)
			m.Run(began + 20*time.Minute - m.Net.Now())
			if want := []string{"link[b] [c]", ""}[i]; len(m.alerts) != i+1 || m.alerts[i].Recovered != (i == 1) || m.found() != want {
				t.Errorf("seed %d: %s, %+v", seed, m.found(), m.alerts)
			}
		}
	}
}
