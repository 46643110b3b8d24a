// The scenarios run in one goroutine, in which the race detector finds nothing. They
// would take ten times the time and the memory with it.
//
//go:build !race

package sim

import (
	"flag"
	"fmt"
	"math"
	"net/netip"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// The scenarios of large clusters in docs/measurements.md: LAN defaults, 1 ms one way, no loss, names of 16 bytes. Bytes are
// not compressed, and have no IP headers.

var (
	membersFlag   = flag.Int("sim.members", 0, "print the figures for this number of members, with -sim.seed")
	scenariosFlag = flag.String("sim.scenarios", "", "with -sim.members: only these scenarios, separated by commas")
	borrowedFlag  = flag.Bool("sim.borrowed", false, "with -sim.members: let the cores take turns with one table, as they do above 20,000 members")
)

var scaleScenarios = []struct {
	name string
	run  func(*scale)
}{
	{"heap", (*scale).heap}, {"peace", (*scale).peace}, {"update", (*scale).update}, {"join", (*scale).join},
	{"silent", (*scale).silent}, {"tolerance", (*scale).tolerance}, {"changes", (*scale).changes},
	{"restart", (*scale).restart}, {"start", (*scale).massStart},
}

// The figures that the scenarios measure.
const (
	heapPerMember = "heap per member, bytes"
	idlePackets   = "idle: ping and ack, bytes per node and second"
	idleStreams   = "idle: push/pull, bytes per node and second"
	idleCPU       = "idle: CPU time with the simulator's, µs per node and second"
	oneUpdate     = "one update known to all, s"
	oneJoin       = "one join known to all, s"
	silentHost    = "one silent host known to all, s"
	silentQuick   = "the same with PauseTolerance 1.5 s"
	changesHalf   = "100 changes/s: half know one after, s (median)"
	changesMost   = "100 changes/s: 99 % know one after, s (median)"
	changesAll    = "100 changes/s: all know one after, s (median)"
	changesMissed = "100 changes/s: not known to all 10 s after the last, %"
	changesKB     = "100 changes/s: KB per node and second"
	changesCount  = "100 changes/s: packets per node and second"
	restartAll    = "1 % killed, back after 5 s with new metadata: converged after, s"
	restartKB     = "1 % killed: KB per node and second"
	startAll      = "all start within a minute: converged after the last, s"
	startMissing  = "all start within a minute: members that a node misses 10 s after the last"
	startSeedMB   = "all start within a minute: the busiest of three seeds sends, MB"
	falseDeaths   = "false positives in all scenarios"
)

// TestScale checks that the figures stay within limits. With -sim.members it prints them for any size.
func TestScale(t *testing.T) {
	if *membersFlag > 0 {
		if *membersFlag < 10 {
			t.Fatal("-sim.members must be 10 or more")
		}
		measureScale(t, *membersFlag, *seedFlag, *scenariosFlag)
		return
	}
	testkit.Long(t)
	for _, tt := range []struct {
		members   int
		scenarios string
		limits    map[string]float64
	}{
		{1000, "", map[string]float64{
			heapPerMember: 200, idlePackets: 130, idleStreams: 5, oneUpdate: 0.1, oneJoin: 0.1, silentHost: 12, silentQuick: 4,
			changesHalf: 0.1, changesMost: 0.15, changesAll: 0.2, changesMissed: 0, changesKB: 22, changesCount: 110, // with the burst
			restartAll: 1, restartKB: 12, startAll: 5, startSeedMB: 25, falseDeaths: 0,
		}},
		{10_000, "heap,peace,update,join,silent", map[string]float64{
			heapPerMember: 192, idlePackets: 130, idleStreams: 20, oneUpdate: 0.1, oneJoin: 0.1, silentHost: 13, falseDeaths: 0,
		}},
	} {
		t.Run(strconv.Itoa(tt.members), func(t *testing.T) {
			if tt.members > 1000 && strconv.IntSize < 64 {
				t.Skip("needs 3 GB")
			}
			got := measureScale(t, tt.members, 1, tt.scenarios)
			for what, limit := range tt.limits {
				if v, ok := got[what]; !ok || v > limit {
					t.Errorf("%s: %.4g (measured: %v), want %v at most", what, v, ok, limit)
				}
			}
		})
	}
}

// mostWithLists is the size of the largest cluster whose cores have lists of their own, which then take about 8 GB.
const mostWithLists = 20_000

// scale is one measurement of the scenarios at one size.
type scale struct {
	t        *testing.T
	members  int
	seed     uint64
	borrowed bool     // see Options.Borrowed
	brief    bool     // see briefChanges
	calm     *Cluster // the cluster that the scenarios with a single event use one after the other
	deaths   int      // reports of the death of a node that has never stopped
	figures  map[string]float64
}

// measureScale runs the scenarios, or all if none is named, and prints and returns their figures.
func measureScale(t *testing.T, members int, seed uint64, scenarios string) map[string]float64 {
	large := members > mostWithLists || *borrowedFlag
	return (&scale{t: t, members: members, seed: seed, borrowed: large, brief: large}).measure(scenarios)
}

func (s *scale) measure(scenarios string) map[string]float64 {
	t, members, seed := s.t, s.members, s.seed
	switch {
	case s.borrowed:
		// A garbage collection reads every copy of a member, and makes each core.Loan slow meanwhile.
		defer debug.SetGCPercent(debug.SetGCPercent(200))
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(10e9))
	case members > 3000:
		// The tables are most of the heap, and a collection cannot free them.
		defer debug.FreeOSMemory()
		defer debug.SetGCPercent(debug.SetGCPercent(30))
	}
	s.figures = map[string]float64{}
	wanted := strings.FieldsFunc(scenarios, func(r rune) bool { return r == ',' })
	fmt.Fprintf(t.Output(), "| seed %d | %d members |\n|---|--:|\n", seed, members)
	var costs []string
	for _, sc := range scaleScenarios {
		if len(wanted) == 0 || slices.Contains(wanted, sc.name) {
			began := testkit.CPUTime()
			sc.run(s)
			costs = append(costs, fmt.Sprintf("%s %.1f", sc.name, (testkit.CPUTime()-began).Seconds()))
		}
	}
	if len(costs) < len(wanted) {
		t.Errorf("not all of %q are scenarios", wanted)
	}
	s.report(falseDeaths, float64(s.deaths))
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	t.Logf("seconds of CPU time: %s; %.1f GB", strings.Join(costs, ", "), float64(mem.Sys)/1e9)
	s.calm = nil
	return s.figures
}

// report prints a figure. An infinite figure means that the event did not happen while the scenario lasted.
func (s *scale) report(what string, v float64) {
	s.figures[what] = v
	text := fmt.Sprintf("%.3g", v)
	if math.IsInf(v, 1) {
		text = "not yet at the end"
	} else if v >= 1000 {
		text = fmt.Sprintf("%.0f", v)
	}
	fmt.Fprintf(s.t.Output(), "| %s | %s |\n", what, text)
}

func (s *scale) options(nodes int) Options {
	s.calm = nil // two large clusters do not fit into memory
	runtime.GC()
	return Options{Nodes: nodes, Seed: s.seed, Link: fixedLink, NameLen: 16, Borrowed: s.borrowed}
}

// cluster returns a cluster that has run for some seconds, and has one more node that is yet to start.
func (s *scale) cluster(change func(*swim.Params)) *Cluster {
	o := s.options(s.members + 1)
	o.Warm, o.Shared, o.Absent, o.Params = true, true, 1, change
	percent := debug.SetGCPercent(-1) // New makes little garbage
	c := New(o)
	debug.SetGCPercent(percent)
	spreadPushPulls(c)
	s.listen(c, nil)
	c.Run(3*time.Second + time.Duration(c.rng.Int64N(int64(time.Second)))) // until all idle connections are open
	return c
}

func spreadPushPulls(c *Cluster) {
	for _, n := range c.live() {
		n.resume()
		n.Core.SpreadPushPulls(epoch)
		c.wake(n)
	}
}

func (s *scale) calmCluster() *Cluster {
	if s.calm == nil {
		s.calm = s.cluster(nil)
	}
	return s.calm
}

// listen counts false deaths, and gives f each notice with the node that it is about. f may be nil.
func (s *scale) listen(c *Cluster, f func(n, about *Node, x swim.Notice)) {
	c.OnNotice = func(n *Node, x swim.Notice) {
		about := c.named(n, x.Node.Name)
		if x.Kind == swim.NoticeLeave && about.up && about.generation == 1 {
			s.deaths++
		}
		if f != nil {
			f(n, about, x)
		}
	}
}

// until lets time pass until done returns true. It returns the seconds that this took, or infinity.
func (s *scale) until(c *Cluster, limit time.Duration, done func() bool) float64 {
	began := c.Net.Now()
	ok := c.RunUntil(limit, time.Millisecond, done)
	s.check(c)
	if !ok {
		return math.Inf(1)
	}
	return (c.Net.Now() - began).Seconds()
}

func (s *scale) check(c *Cluster) {
	c.must(s.t)
	if c.shared != nil && !c.shared.Intact() {
		s.t.Fatal("a core has changed a member that all cores share")
	}
}

// traffic returns a function that returns what an average node has sent in a second since this call.
func (s *scale) traffic(c *Cluster) func() (packets, bytes, streamBytes float64) {
	total := func() (sum simnet.Load) {
		for _, n := range c.Nodes {
			l := c.Net.Load(n.i)
			sum.Packets, sum.Bytes, sum.StreamBytes = sum.Packets+l.Packets, sum.Bytes+l.Bytes, sum.StreamBytes+l.StreamBytes
		}
		return sum
	}
	before, began := total(), c.Net.Now()
	return func() (packets, bytes, streamBytes float64) {
		l, per := total(), float64(s.members)*(c.Net.Now()-began).Seconds()
		return float64(l.Packets-before.Packets) / per, float64(l.Bytes-before.Bytes) / per, float64(l.StreamBytes-before.StreamBytes) / per
	}
}

// someMembers returns k different random members.
func (s *scale) someMembers(c *Cluster, k int) (nodes []*Node) {
	for _, i := range c.rng.Perm(s.members)[:k] {
		nodes = append(nodes, c.Nodes[i])
	}
	return nodes
}

// heap measures cores that have joined, with the list that users see, when their updates have been sent. They
// have about 200,000 members together, so that the runtime's own allocations do not count.
func (s *scale) heap() {
	cores := max(1, 200_000/s.members)
	c := New(s.options(s.members))
	n := c.Nodes[0]
	joiners := make([]Node, cores)
	for i := range joiners {
		c.start(n)
		joiners[i].Core = n.Core
	}
	var states []wire.NodeState
	var sample [][]byte
	state := n.Core.AppendEntries(nil)[0].Wire(new(swim.Versions))
	for i, other := range c.Nodes[1:] {
		state.Name, state.Addr = []byte(other.Name), other.addr().Addr().AsSlice()
		states = append(states, state)
		if i%core.SampleStep == 0 {
			sample = append(sample, state.Append(nil))
		}
	}
	inUse := func() float64 {
		var mem runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&mem)
		return float64(mem.HeapAlloc)
	}
	before := inUse()
	for i := range joiners {
		n := &joiners[i]
		origin, room := n.Core.BeginMerge(netip.Addr{}, true, sample, len(states))
		n.roster.Reserve(room)
		n.Core.Merge(epoch, origin, states)
		for _, x := range n.Core.Collect(new(swim.Effects)).Notices {
			n.roster.Publish(x.Was, x.Node, c.positions.IntN)
		}
		n.Core.ForgetUpdates()
	}
	s.report(heapPerMember, (inUse()-before)/float64(cores*len(joiners[0].roster.Nodes)))
	runtime.KeepAlive([]any{c, joiners, states, sample})
}

// peace measures an idle cluster for about 50,000 probes, and at least for ten seconds.
func (s *scale) peace() {
	c := s.calmCluster()
	lasts := max(10*time.Second, 50_000*time.Second/time.Duration(s.members))
	sent, began := s.traffic(c), testkit.CPUTime()
	c.Run(lasts)
	cpu := testkit.CPUTime() - began
	s.check(c)
	_, bytes, streamBytes := sent()
	s.report(idlePackets, bytes-streamBytes)
	s.report(idleStreams, streamBytes)
	s.report(idleCPU, float64(cpu.Microseconds())/float64(s.members)/lasts.Seconds())
}

// spread returns the seconds from an event until all other nodes have given a notice of that kind
// about its node. Then it lets the gossip end.
func (s *scale) spread(c *Cluster, kind swim.NoticeKind, subject *Node, event func()) float64 {
	missing := len(slices.DeleteFunc(c.live(), func(n *Node) bool { return n == subject }))
	s.listen(c, func(n, about *Node, x swim.Notice) {
		if x.Kind == kind && about == subject && n != subject {
			missing--
		}
	})
	event()
	took := s.until(c, time.Minute, func() bool { return missing == 0 })
	c.Run(2 * time.Second)
	return took
}

func (s *scale) update() {
	c := s.calmCluster()
	n := s.someMembers(c, 1)[0]
	s.report(oneUpdate, s.spread(c, swim.NoticeUpdate, n, func() { c.updateMeta(n, 4) }))
}

func (s *scale) join() {
	c := s.calmCluster()
	n := c.Nodes[s.members]
	s.report(oneJoin, s.spread(c, swim.NoticeJoin, n, func() {
		c.start(n)
		c.join(n, s.someMembers(c, 1)[0])
	}))
}

func (s *scale) silent() { s.report(silentHost, s.silence(s.calmCluster())) }

func (s *scale) tolerance() {
	s.report(silentQuick, s.silence(s.cluster(func(p *swim.Params) { p.PauseTolerance = 1500 * time.Millisecond })))
}

func (s *scale) silence(c *Cluster) float64 {
	n := s.someMembers(c, 1)[0]
	return s.spread(c, swim.NoticeLeave, n, func() { c.crash(n) })
}

// briefChanges is how many changes a brief run has, because each takes 20 MB among 100,000 members.
// Only the traffic of the second half counts, because the burst at the start is ten times as large a part of a brief run.
const briefChanges = 100

// change says after how many seconds half, 99 % and all of the members knew an update. An entry is infinite until then.
type change struct {
	began           time.Duration
	known           int
	half, most, all float64
}

// changeInTurn lets the nodes change four bytes of metadata one after the other, 100 in a second. The changes that
// it returns are brought up to date while the cluster runs on. before is called before each change, and may be nil.
func (s *scale) changeInTurn(c *Cluster, nodes []*Node, before func(i int)) (changes []*change) {
	of := map[*Node]*change{}
	s.listen(c, func(_, about *Node, x swim.Notice) {
		ch := of[about]
		if ch == nil || x.Kind != swim.NoticeUpdate || string(x.Node.Meta) != string(about.Core.Self().Meta) {
			return
		}
		ch.known++
		switch ch.known {
		case s.members / 2:
			ch.half = (c.Net.Now() - ch.began).Seconds()
		case s.members * 99 / 100:
			ch.most = (c.Net.Now() - ch.began).Seconds()
		case s.members:
			ch.all = (c.Net.Now() - ch.began).Seconds()
		}
	})
	for i, n := range nodes {
		if before != nil {
			before(i)
		}
		of[n] = &change{began: c.Net.Now(), half: math.Inf(1), most: math.Inf(1), all: math.Inf(1)}
		changes = append(changes, of[n])
		c.updateMeta(n, 4)
		c.Run(10 * time.Millisecond)
	}
	return changes
}

// medianChange returns the median of each time.
func medianChange(changes []*change) change {
	var half, most, all []float64
	for _, ch := range changes {
		half, most, all = append(half, ch.half), append(most, ch.most), append(all, ch.all)
	}
	median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
	return change{half: median(half), most: median(most), all: median(all)}
}

// percentLate returns how many percent of the changes have not reached all members within that many seconds.
func percentLate(changes []*change, seconds float64) float64 {
	late := 0
	for _, ch := range changes {
		if ch.all > seconds {
			late++
		}
	}
	return 100 * float64(late) / float64(len(changes))
}

// changes measures 100 changes a second for ten seconds, or until each member has changed.
func (s *scale) changes() {
	c, k := s.cluster(nil), min(1000, s.members)
	if s.brief {
		k = min(k, briefChanges)
	}
	sent := s.traffic(c)
	changes := s.changeInTurn(c, s.someMembers(c, k), func(i int) {
		if s.brief && i == briefChanges/2 {
			sent = s.traffic(c)
		}
	})
	packets, bytes, _ := sent()
	s.until(c, 10*time.Second, func() bool { return percentLate(changes, math.MaxFloat64) == 0 })
	median := medianChange(changes)
	s.report(changesHalf, median.half)
	s.report(changesMost, median.most)
	s.report(changesAll, median.all)
	s.report(changesMissed, percentLate(changes, math.MaxFloat64))
	s.report(changesKB, bytes/1000)
	s.report(changesCount, packets)
}

// restart kills the processes of 1 % of the members at once. Five seconds later new ones start, with
// other metadata, and each joins a random survivor.
func (s *scale) restart() {
	if s.members > mostWithLists {
		s.t.Logf("no restart above %d members: each core would hold its own copy of 1 %% of all members", mostWithLists)
		return
	}
	c := s.cluster(nil)
	k := max(1, s.members/100)
	chosen := s.someMembers(c, 2*k)
	known := map[[2]*Node]bool{} // the first node knows the new metadata of the second
	s.listen(c, func(n, about *Node, x swim.Notice) {
		if len(x.Node.Meta) > 0 {
			known[[2]*Node{n, about}] = true
		}
	})
	sent := s.traffic(c)
	for _, n := range chosen[:k] {
		c.kill(n)
	}
	c.Run(5 * time.Second)
	for i, n := range chosen[:k] {
		n.firstMeta = []byte("new!")
		c.start(n)
		c.join(n, chosen[k+i])
	}
	s.report(restartAll, s.until(c, time.Minute, func() bool { return len(known) == k*s.members && allKnow(c.Nodes[:s.members]) }))
	_, bytes, _ := sent()
	s.report(restartKB, bytes/1000)
}

// allKnow reports whether each of the nodes has as many members that are alive as there are nodes.
func allKnow(nodes []*Node) bool {
	return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Core.Counts()[swim.Alive] != len(nodes) })
}

// mostToStart is the size of the largest cluster that massStart simulates. Its nodes share no members,
// so the cluster takes 2 GB. One of 10,000 members would take 20 GB.
const mostToStart = 3000

// massStart starts three seeds, and then the other nodes at random moments of a minute. Each joins a random seed.
func (s *scale) massStart() {
	if s.members > mostToStart {
		s.t.Logf("no mass start above %d members", mostToStart)
		return
	}
	c := New(s.options(s.members))
	s.listen(c, nil)
	seeds, last := c.Nodes[:3], time.Duration(0)
	for i, n := range seeds {
		c.start(n)
		if i > 0 {
			c.join(n, seeds[0])
		}
	}
	for _, n := range c.Nodes[len(seeds):] {
		at := time.Duration(c.rng.Int64N(int64(time.Minute)))
		last = max(last, at)
		c.After(at, func() {
			c.start(n)
			c.join(n, seeds[c.rng.IntN(len(seeds))])
		})
	}
	c.Run(last)
	all := func() bool { return allKnow(c.Nodes) }
	took, missing, busiest := s.until(c, 10*time.Second, all), 0, uint64(0)
	for _, n := range c.Nodes {
		counts := n.Core.Counts()
		missing += s.members - counts[swim.Alive] - counts[swim.Suspect]
	}
	for _, n := range seeds {
		busiest = max(busiest, c.Net.Load(n.i).Bytes)
	}
	if math.IsInf(took, 1) {
		took = 10 + s.until(c, 50*time.Second, all)
	}
	s.report(startAll, took)
	s.report(startMissing, float64(missing)/float64(s.members))
	s.report(startSeedMB, float64(busiest)/1e6)
}

// Cores that share their members do exactly what cores with members of their own do.
func TestSharedMembersChangeNothing(t *testing.T) {
	testkit.Long(t)
	run := func(shared bool) uint64 {
		trace := new(Trace)
		c := New(Options{Nodes: 300, Seed: 3, Link: LocalLink, Warm: true, Shared: shared, Absent: 1, Trace: trace})
		spreadPushPulls(c)
		c.After(12*time.Second, func() { c.restart(c.Nodes[299], false) })
		for i, verb := range []string{"meta", "crash", "kill", "leave", "pause", "mute", "reject"} {
			c.Schedule(Fault{At: time.Duration(5+3*i) * time.Second, Verb: verb, Nodes: []int{20 * i}, Share: 1, Lasts: time.Duration(60-9*i) * time.Second})
		}
		c.Schedule(Fault{At: 30 * time.Second, Verb: "loss", Share: 0.1, Lasts: 3 * time.Second})
		c.Run(80 * time.Second)
		(&scale{t: t}).check(c)
		for _, n := range c.live() {
			if err := n.Core.CheckAt(c.now(n)); err != nil {
				t.Errorf("%s: %v", n, err)
			}
		}
		return trace.hash
	}
	if run(true) != run(false) {
		t.Error("the runs differ")
	}
}
