package sim

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The claims of the papers that the protocol relies on, measured on whole clusters. SWIM
// is Das, Gupta, Motivala (DSN 2002), Lifeguard is Dadgar, Phillips, Currey (DSN 2018).
// All seeds are fixed, so the results never vary. The bounds leave room for changes of
// the core.

// plainSWIM returns the mechanisms to switch off for the protocol of the SWIM paper. The mechanisms
// that the caller names stay on.
func plainSWIM(with ...string) (off []string) {
	return slices.DeleteFunc(swim.Mechanisms(), func(name string) bool { return slices.Contains(with, name) })
}

// switchOff returns a function that switches mechanisms off, for Options.Params.
func switchOff(off ...string) func(p *swim.Params) {
	return func(p *swim.Params) { *p = p.Without(off...) }
}

// paperParams sets K = 1 as in section 5 of SWIM, without push/pull.
func paperParams(off []string) func(p *swim.Params) {
	return func(p *swim.Params) {
		switchOff(off...)(p)
		p.IndirectChecks = 1
		p.StreamPings = false
		p.PushPullInterval = 0
	}
}

func mean(xs []float64) float64 {
	sum := 0.0
	for _, x := range xs {
		sum += x
	}
	return sum / float64(len(xs))
}

// quantile returns the q-quantile of a sample in any order.
func quantile(xs []float64, q float64) float64 {
	sorted := slices.Sorted(slices.Values(xs))
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}

func within(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance {
		t.Errorf("%s: got %.3f, want %.3f within %.3f", what, got, want, tolerance)
	}
}

// TestPaperLoadIsConstantPerMember: SWIM, section 5.1 and figure 2. Each member
// sends one ping per period and answers one on average, at any size.
func TestPaperLoadIsConstantPerMember(t *testing.T) {
	const periods = 40
	for _, n := range []int{4, 16, 56, 200} {
		c := New(Options{Nodes: n, Seed: 1, Link: LocalLink, Warm: true})
		c.Run(periods * time.Second)
		c.must(t)
		var sent uint64
		for _, node := range c.Nodes {
			sent += c.Net.Load(node.i).Packets
		}
		within(t, "packets sent per member and period", float64(sent)/float64(n*periods), 2.0, 0.05)
	}
}

// firstProbe returns how many periods after the crash of a member the first node pings
// it.
func firstProbe(t *testing.T, seed uint64, nodes int) float64 {
	c := New(Options{Nodes: nodes, Seed: seed, Link: LocalLink, Warm: true, Params: paperParams(plainSWIM())})
	c.Run(time.Duration(c.rng.Int64N(int64(time.Second))))
	victim := c.Nodes[0]
	c.crash(victim)
	crash, first := c.Net.Now(), time.Duration(-1)
	c.OnTrace = func(n *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceProbeStart && e.Node == victim.Name && first < 0 {
			first = c.Net.Now()
		}
	}
	if !c.RunUntil(time.Minute, time.Second, func() bool { return first >= 0 }) {
		t.Fatalf("seed %d: the dead member was never probed: %v", seed, c.err)
	}
	return float64(first-crash) / float64(time.Second)
}

// TestPaperDetectionTime: SWIM, section 3.1. With random targets the first ping reaches a
// dead member in period e/(e-1) on average, at any size. Periods begin at different times
// at different members, so the time until that ping is exponential, with a mean of one
// period.
func TestPaperDetectionTime(t *testing.T) {
	testkit.Slow(t)
	sizes := []struct{ nodes, runs int }{{16, 400}, {48, 150}}
	for _, tt := range testkit.Sample(t, sizes, sizes[:1]) {
		var waits, periods []float64
		for seed := range uint64(tt.runs) {
			w := firstProbe(t, seed, tt.nodes)
			waits, periods = append(waits, w), append(periods, math.Ceil(w))
		}
		tolerance := 0.05 + 3/math.Sqrt(float64(tt.runs)) // three standard deviations of the mean
		t.Logf("%d members: first ping after %.2f periods, in period %.2f (theory 1.00 and 1.58)", tt.nodes, mean(waits), mean(periods))
		within(t, "mean wait in periods", mean(waits), 1, tolerance)
		within(t, "mean period of the first ping", mean(periods), math.E/(math.E-1), tolerance)
	}
}

// TestPaperDetectionIsBounded: SWIM, section 4.3. With coordinated probes a node pings each
// member within n-1 of its periods. The paper's round robin takes up to 2n-1, and random targets have no bound.
func TestPaperDetectionIsBounded(t *testing.T) {
	const n, periods = 10, 400
	longest := func(off []string) (worst int) {
		c := New(Options{Nodes: n, Seed: 5, Link: LocalLink, Warm: true, Params: paperParams(off)})
		type pair struct{ from, to string }
		rounds, last := map[string]int{}, map[pair]int{}
		c.OnTrace = func(from *Node, e swim.TraceEvent) {
			if e.Kind != swim.TraceProbeStart {
				return
			}
			rounds[from.Name]++
			p := pair{from.Name, e.Node}
			worst = max(worst, rounds[from.Name]-last[p])
			last[p] = rounds[from.Name]
		}
		c.Run(periods * time.Second)
		c.must(t)
		return worst
	}
	if got := longest(plainSWIM("coordinated probes")); got > n-1 {
		t.Errorf("a member was not pinged for %d periods, the bound is %d", got, n-1)
	}
	if got := longest(plainSWIM()); got <= 2*n {
		t.Errorf("drawing at random: every member was pinged within %d periods, so this test shows nothing", got)
	}
}

// TestCoordinatedProbesAreOneForEach: in a quiet cluster each member is probed once per
// interval.
func TestCoordinatedProbesAreOneForEach(t *testing.T) {
	c := New(Options{Nodes: 30, Seed: 1, Link: simnet.Link{}, Warm: true})
	c.Run(2 * time.Second)
	// The wall clock says which interval a probe belongs to.
	probed := map[int64]map[string]int{}
	c.OnTrace = func(n *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceProbeStart {
			round := c.now(n).UnixNano() / int64(n.Params.ProbeInterval)
			if probed[round] == nil {
				probed[round] = map[string]int{}
			}
			probed[round][e.Node]++
		}
	}
	first := epoch.Add(3*time.Second).UnixNano() / int64(time.Second)
	c.Run(20 * time.Second)
	for round := first; round < first+15; round++ {
		if len(probed[round]) != 30 {
			t.Errorf("%d of 30 members probed in interval %d: %v", len(probed[round]), round-first, probed[round])
		}
	}
}

// infection updates one member, and returns for each member how many gossip intervals the update took to reach it.
func infection(t *testing.T, seed uint64, nodes int, off ...string) []float64 {
	c := New(Options{
		Nodes: nodes, Seed: seed, Link: simnet.Link{Latency: simnet.Delay{Min: time.Millisecond}}, Warm: true,
		Params: func(p *swim.Params) {
			switchOff(off...)(p)
			p.ProbeInterval, p.PushPullInterval = 0, 0 // only gossip carries updates
		},
	})
	c.Run(time.Second)
	start, interval := c.Net.Now(), float64(c.Nodes[0].Params.GossipInterval)
	times := []float64{0}
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeUpdate && n.i != 0 {
			times = append(times, float64(c.Net.Now()-start)/interval)
		}
	}
	c.updateMeta(c.Nodes[0], 16)
	if !c.RunUntil(time.Minute, 100*time.Millisecond, func() bool { return len(times) == nodes }) {
		t.Fatalf("seed %d: %d of %d members heard the update: %v", seed, len(times), nodes, c.err)
	}
	return times
}

// TestPaperDisseminationIsLogarithmic: SWIM, section 4.1. With k random targets, the
// number of members that know the update grows by e^k per gossip interval. So half of them
// know it after ln(n)/k intervals, and all after about 2·ln(n)/k.
func TestPaperDisseminationIsLogarithmic(t *testing.T) {
	const fanout, seeds = 3, 8
	sizes := []int{16, 64, 256}
	var half, all []float64
	for _, n := range sizes {
		var halves, alls []float64
		for seed := range uint64(seeds) {
			times := infection(t, seed, n, "eager gossip", "gossip pattern")
			halves, alls = append(halves, times[n/2]), append(alls, times[n-1])
		}
		half, all = append(half, mean(halves)), append(all, mean(alls))
		t.Logf("%d members: half know after %.2f intervals (theory %.2f), all after %.2f (theory %.2f)",
			n, mean(halves), math.Log(float64(n-1))/fanout, mean(alls), 2*math.Log(float64(n))/fanout)
		within(t, "intervals until half know", mean(halves), math.Log(float64(n-1))/fanout, 0.5)
	}
	grow := math.Log(float64(sizes[2]) / float64(sizes[0]))
	within(t, "intervals per e-fold of members until half know", (half[2]-half[0])/grow, 1.0/fanout, 0.08)
	within(t, "intervals per e-fold of members until all know", (all[2]-all[0])/grow, 2.0/fanout, 0.2)
}

// TestEagerGossipIsFaster: updates that do not wait for the next interval spread at the
// speed of the network.
func TestEagerGossipIsFaster(t *testing.T) {
	const n, seeds = 128, 8
	var ticking, eager []float64
	for seed := range uint64(seeds) {
		ticking = append(ticking, infection(t, seed, n, "eager gossip")[n/2])
		eager = append(eager, infection(t, seed, n)[n/2])
	}
	if got, bound := mean(eager), mean(ticking)/3; got > bound {
		t.Errorf("half the members know after %.2f intervals, want at most %.2f, a third of the time with ticks", got, bound)
	}
}

// lossyRun returns the share of probes that fail in a healthy cluster that loses packets,
// and how many deaths are announced per member.
func lossyRun(t *testing.T, seed uint64, nodes int, loss float64, lasts time.Duration, set func(p *swim.Params)) (failed, deaths float64) {
	link := LocalLink
	link.Loss = loss
	c := New(Options{Nodes: nodes, Seed: seed, Link: link, Warm: true, Params: set})
	var probes, failures, dead int
	c.OnTrace = func(n *Node, e swim.TraceEvent) {
		switch e.Kind {
		case swim.TraceProbeStart:
			probes++
		case swim.TraceProbeFailed:
			failures++
		}
	}
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			dead++
		}
	}
	c.Run(lasts)
	c.must(t)
	return float64(failures) / float64(probes), float64(dead) / float64(nodes)
}

// TestPaperFalseDetection: SWIM, section 3.1. The probe of a healthy member fails if the ping or
// the ack is lost, and for each of K indirect-ping peers at least one of four packets.
func TestPaperFalseDetection(t *testing.T) {
	testkit.Long(t)
	for _, tt := range []struct {
		loss   float64
		checks int
	}{{0.1, 0}, {0.1, 1}, {0.1, 3}, {0.25, 3}} {
		got, _ := lossyRun(t, 3, 24, tt.loss, 3*time.Minute, func(p *swim.Params) {
			paperParams(plainSWIM())(p)
			p.IndirectChecks = tt.checks
			p.SuspicionMult = 1000 // no member dies, so that all can be asked for help
		})
		q := 1 - tt.loss
		want := (1 - math.Pow(q, 2)) * math.Pow(1-math.Pow(q, 4), float64(tt.checks))
		t.Logf("loss %.2f, K = %d: %.4f of the probes fail, in theory %.4f", tt.loss, tt.checks, got, want)
		within(t, "share of failed probes", got, want, 0.1*want+0.003)
	}
}

// TestPaperSuspicionLowersFalsePositives: SWIM, section 4.2 and figure 4, with 10 % loss.
// Without a suspicion that a member can refute, every failed probe is a false death.
func TestPaperSuspicionLowersFalsePositives(t *testing.T) {
	testkit.Long(t)
	deaths := func(mult int) float64 {
		_, d := lossyRun(t, 7, 24, 0.1, 3*time.Minute, func(p *swim.Params) {
			paperParams(plainSWIM())(p)
			p.SuspicionMult = mult
		})
		return d
	}
	without, with := deaths(0), deaths(4)
	t.Logf("deaths announced per member in three minutes at 10 %% loss: %.2f without suspicion, %.2f with", without, with)
	if without < 1 || with > without/50 {
		t.Errorf("suspicion lowers false deaths from %.2f to %.2f per member, want a fiftieth at most", without, with)
	}
}

// TestPaperLocalHealth: Lifeguard, section IV-A. A member that reads all packets late suspects
// fewer others when it knows its own health.
func TestPaperLocalHealth(t *testing.T) {
	testkit.Long(t)
	suspicions := func(off []string) (n int) {
		for seed := range uint64(3) {
			c := New(Options{Nodes: 32, Seed: seed, Link: LocalLink, Warm: true, Params: paperParams(off)})
			slow := c.Nodes[0]
			c.Net.Slow(slow.i, simnet.Delay{Min: 400 * time.Millisecond, Spread: 2 * time.Second})
			c.OnTrace = func(at *Node, e swim.TraceEvent) {
				if e.Kind == swim.TraceProbeFailed && at == slow {
					n++
				}
			}
			c.Run(2 * time.Minute)
			c.must(t)
		}
		return n
	}
	without, with := suspicions(plainSWIM()), suspicions(plainSWIM("awareness"))
	t.Logf("a slow member suspects others %d times without local health, %d times with", without, with)
	if without < 50 || with > without/2 {
		t.Errorf("local health lowers the suspect messages of a slow member from %d to %d, want half at most", without, with)
	}
}

// TestPaperConfirmations: Lifeguard, section IV-B. A suspect message that no other member confirms
// takes β times as long. A real death is found as early as with the shortest timeout, because
// others confirm it.
func TestPaperConfirmations(t *testing.T) {
	death := func(off []string) float64 {
		var waits []float64
		for seed := range uint64(25) {
			first, _ := crashLatency(t, seed, 32, switchOff(off...))
			waits = append(waits, first)
		}
		return quantile(waits, 0.5)
	}
	without, with := death(plainSWIM()), death(plainSWIM("confirmations"))
	t.Logf("a crash is found after %.2f s without confirmations, %.2f s with (medians)", without, with)
	if with > without+0.5 {
		t.Errorf("confirmations put the detection of a crash off from %.2f s to %.2f s", without, with)
	}

	alone := func(off []string) time.Duration {
		c := New(Options{Nodes: 32, Seed: 1, Link: LocalLink, Warm: true, Params: switchOff(off...)})
		n, suspect := c.Nodes[0], c.Nodes[1]
		for _, other := range c.Nodes[2:] { // no other member can confirm, and the suspect cannot refute
			c.crash(other)
		}
		c.Net.Cut(n.i, suspect.i)
		start, over := c.Net.Now(), time.Duration(0)
		c.OnNotice = func(_ *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave && x.Node.Name == suspect.Name {
				over = c.Net.Now() - start
			}
		}
		c.accuse(n, suspect, 1, n.Name, false)
		c.RunUntil(5*time.Minute, time.Second, func() bool { return over > 0 })
		return over
	}
	shortest, longest := alone(plainSWIM()), alone(plainSWIM("confirmations"))
	within(t, "timeouts of a suspect message nobody confirms", float64(longest)/float64(shortest), 6, 0.1)
}

// TestPaperBuddy: Lifeguard, section IV-C. A falsely suspected member refutes sooner when the next
// ping brings the suspect message.
func TestPaperBuddy(t *testing.T) {
	refuted := func(off []string) float64 {
		var waits []float64
		for seed := range uint64(40) {
			c := New(Options{Nodes: 32, Seed: seed, Link: LocalLink, Warm: true, Params: func(p *swim.Params) {
				switchOff(off...)(p)
				p.GossipNodes = 0 // the buddy system does not need gossip
				p.PushPullInterval = 0
			}})
			c.Run(time.Second)
			suspect := c.Nodes[1]
			for _, n := range c.Nodes {
				if n != suspect {
					c.accuse(n, suspect, 1, "n0", false)
					n.Core.ForgetUpdates() // all know the suspect message already
				}
			}
			start, over := c.Net.Now(), 0.0
			c.OnTrace = func(n *Node, e swim.TraceEvent) {
				if e.Kind == swim.TraceRefuted && over == 0 {
					over = (c.Net.Now() - start).Seconds()
				}
			}
			c.RunUntil(30*time.Second, time.Second, func() bool { return over > 0 })
			if over == 0 {
				over = 30
			}
			waits = append(waits, over)
		}
		return quantile(waits, 0.5)
	}
	without, with := refuted(plainSWIM()), refuted(plainSWIM("buddy"))
	t.Logf("a suspect refutes after %.2f s without the buddy system, %.2f s with (medians)", without, with)
	if with > 3 || with > without/2 {
		t.Errorf("the buddy system brings a refutation from %.2f s to %.2f s", without, with)
	}
}

// crashLatency returns how many seconds after the crash of a member the first of the
// others announces its death, and the last.
func crashLatency(t *testing.T, seed uint64, nodes int, set func(p *swim.Params)) (first, full float64) {
	c := New(Options{Nodes: nodes, Seed: seed, Link: LocalLink, Warm: true, Params: set})
	c.Run(2*time.Second + time.Duration(c.rng.Int64N(int64(time.Second))))
	victim := c.Nodes[c.rng.IntN(nodes)]
	c.crash(victim)
	crash, told := c.Net.Now(), 0
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind != swim.NoticeLeave {
			return
		}
		if x.Node.Name != victim.Name {
			t.Errorf("seed %d: %s, which is healthy, was declared dead", seed, x.Node.Name)
		}
		told++
		if told == 1 {
			first = (c.Net.Now() - crash).Seconds()
		}
		full = (c.Net.Now() - crash).Seconds()
	}
	if !c.RunUntil(2*time.Minute, time.Second, func() bool { return told == nodes-1 }) {
		t.Fatalf("seed %d: %d of %d members heard of the crash: %v", seed, told, nodes-1, c.err)
	}
	return first, full
}
