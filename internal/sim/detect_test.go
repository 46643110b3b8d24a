// The scenarios run in one goroutine, in which the race detector finds nothing. They
// would take ten times as long with it.
//
//go:build !race

package sim

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/health"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Scenarios of detection, dissemination and healing, with their targets. An ordinary test run has few
// seeds and small sizes. With -sim.detect they run in full and print the tables.
var detectFlag = flag.Bool("sim.detect", false, "run the detection scenarios in full and print their tables")

var seedsFlag = flag.Int("sim.seeds", 0, "runs of each detection scenario, with the seeds from 0 up; 0 means a few, or each scenario's full number with -sim.detect")

// fixedLink is the network of docs/measurements.md: 1 ms one way, no loss.
var fixedLink = simnet.Link{Latency: simnet.Delay{Min: time.Millisecond}}

// fewOrFull returns few in the ordinary run, and full with -sim.detect.
func fewOrFull(few, full int) int {
	if *detectFlag {
		return full
	}
	return few
}

// runsOf returns how many runs a scenario makes: few, full, or -sim.seeds.
func runsOf(few, full int) int {
	if *seedsFlag > 0 {
		return *seedsFlag
	}
	return fewOrFull(few, full)
}

// durationQuantile returns the q-quantile of d, and sorts d.
func durationQuantile(d []time.Duration, q float64) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[min(len(d)-1, int(q*float64(len(d))))]
}

// warmCluster returns a cluster whose nodes know each other and have run for five to six
// seconds, so that faults begin at a random moment of their intervals.
func warmCluster(n int, seed uint64, link simnet.Link, change func(*swim.Params)) *Cluster {
	c := New(Options{Nodes: n, Seed: seed, Link: link, Warm: true, Params: change})
	c.Run(5*time.Second + time.Duration(c.rng.Int64N(int64(time.Second))))
	return c
}

// knowGone returns how many of the running nodes assume that n is gone. Nodes in gone do not count.
func (c *Cluster) knowGone(gone map[*Node]bool, n *Node) (know, of int) {
	for _, other := range c.Nodes {
		if !other.up || gone[other] {
			continue
		}
		of++
		if other.Core.Member(n.Name).Gone() {
			know++
		}
	}
	return know, of
}

// crashKnownToAll returns how long it takes until every survivor knows of every crash,
// and how many messages were sent in all.
func crashKnownToAll(n, crashes int, seed uint64, change func(*swim.Params)) (all time.Duration, messages int) {
	c := warmCluster(n, seed, fixedLink, change)
	gone := map[*Node]bool{}
	for _, i := range c.rng.Perm(n)[:crashes] {
		gone[c.Nodes[i]] = true
		c.crash(c.Nodes[i])
	}
	start := c.Net.Now()
	c.RunUntil(3*time.Minute, 20*time.Millisecond, func() bool {
		for g := range gone {
			if know, of := c.knowGone(gone, g); know < of {
				return false
			}
		}
		return true
	})
	for _, n := range c.messages {
		messages += n
	}
	return c.Net.Now() - start, messages
}

// Twelve of 16 members leave, so most entries of the tables are gone. Then one of the other four falls silent. If
// nodes probed a random member in place of a gone one, the slowest runs would take 14 s.
func TestDetectCrashAfterMostHaveLeft(t *testing.T) {
	testkit.Long(t)
	for seed := range runsOf(300, 2000) {
		c := warmCluster(16, uint64(seed), fixedLink, nil)
		nodes := c.randomNodes(13)
		for _, n := range nodes[1:] {
			c.leave(n)
			c.Run(50 * time.Millisecond)
		}
		c.Run(5 * time.Second)
		if took := c.secondsUntilGone((*Cluster).crash, nodes[:1]); took > 10.5 {
			t.Errorf("seed %d: known to all after %.1f s", seed, took)
		}
	}
}

func TestDetectCrash(t *testing.T) {
	testkit.Long(t)
	type target struct {
		name     string
		n        int
		crashes  int
		change   func(*swim.Params)
		p50, p99 time.Duration
	}
	for _, tt := range []target{
		{"one, defaults", 128, 1, nil, 9400 * time.Millisecond, 11 * time.Second},
		{"one, PauseTolerance 1.5 s", 128, 1, func(p *swim.Params) { p.PauseTolerance = 1500 * time.Millisecond }, 3 * time.Second, 5500 * time.Millisecond},
		{"5 %, defaults", 128, 6, nil, 10900 * time.Millisecond, 12500 * time.Millisecond},
		{"20 %, defaults", 128, 26, nil, 10900 * time.Millisecond, 12500 * time.Millisecond},
	} {
		var took []time.Duration
		for seed := range runsOf(5, 200) {
			all, _ := crashKnownToAll(tt.n, tt.crashes, uint64(seed), tt.change)
			took = append(took, all)
		}
		p50, p99 := durationQuantile(took, 0.5), durationQuantile(took, 0.99)
		t.Logf("crash of %s, %d members: known to all after %.2f s p50, %.2f s p99", tt.name, tt.n, p50.Seconds(), p99.Seconds())
		if p50 > tt.p50 || p99 > tt.p99 {
			t.Errorf("crash of %s: p50 %v, p99 %v; targets %v and %v", tt.name, p50, p99, tt.p50, tt.p99)
		}
	}
}

// countDeaths counts how often running members are declared dead.
func (c *Cluster) countDeaths() *int {
	deaths := new(int)
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave && x.Node.State == swim.Dead {
			if at := c.named(c.Nodes[0], x.Node.Name); at != nil && at.up {
				*deaths++
			}
		}
	}
	return deaths
}

func TestDetectNoFalseDeathUnderLoss(t *testing.T) {
	testkit.Slow(t)
	losses := []float64{0.05, 0.10, 0.20, 0.30}
	for _, loss := range testkit.Sample(t, losses, losses[3:]) {
		deaths := 0
		for seed := range runsOf(1, 10) {
			link := fixedLink
			link.Loss = loss
			c := warmCluster(64, uint64(seed), link, nil)
			n := c.countDeaths()
			c.Run(time.Duration(fewOrFull(1, 5)) * time.Minute)
			deaths += *n
		}
		t.Logf("loss of %.0f %%, 64 members: %d false deaths", loss*100, deaths)
		if deaths > 0 {
			t.Errorf("%d false deaths at a loss of %.0f %%", deaths, loss*100)
		}
	}
}

// TestDetectSpread measures how long one update takes to reach 99 % and all of 1,000
// members.
func TestDetectSpread(t *testing.T) {
	testkit.Long(t)
	n := 1000
	var most, all []time.Duration
	for seed := range runsOf(3, 100) {
		c := warmCluster(n, uint64(seed), fixedLink, nil)
		from := c.Nodes[c.rng.IntN(n)]
		c.updateMeta(from, 20)
		start := c.Net.Now()
		var at99 time.Duration
		c.RunUntil(20*time.Second, 2*time.Millisecond, func() bool {
			know := 0
			for _, other := range c.Nodes {
				if other.Core.Member(from.Name).Incarnation >= from.Core.Incarnation() {
					know++
				}
			}
			if at99 == 0 && know >= n*99/100 {
				at99 = c.Net.Now() - start
			}
			return know == n
		})
		most, all = append(most, at99), append(all, c.Net.Now()-start)
	}
	t.Logf("one update, %d members: 99 %% after %v p99, all after %v p99 (p50 %v, %v)", n,
		durationQuantile(most, 0.99), durationQuantile(all, 0.99), durationQuantile(most, 0.5), durationQuantile(all, 0.5))
	if durationQuantile(most, 0.99) > 50*time.Millisecond || durationQuantile(all, 0.99) > 400*time.Millisecond {
		t.Errorf("99 %% after %v, all after %v; targets 50 ms and 400 ms", durationQuantile(most, 0.99), durationQuantile(all, 0.99))
	}
}

// TestDetectManyUpdates lets 100 members change their metadata at once.
func TestDetectManyUpdates(t *testing.T) {
	var took []time.Duration
	unknown := 0
	for seed := range runsOf(2, 50) {
		c := warmCluster(128, uint64(seed), fixedLink, nil)
		for _, n := range c.Nodes[:100] {
			c.updateMeta(n, 100)
		}
		start := c.Net.Now()
		stale := func() (stale int) {
			for _, n := range c.Nodes[:100] {
				for _, other := range c.Nodes {
					if other.Core.Member(n.Name).Incarnation < n.Core.Incarnation() {
						stale++
					}
				}
			}
			return stale
		}
		if !c.RunUntil(10*time.Second, 20*time.Millisecond, func() bool { return stale() == 0 }) {
			unknown += stale()
		}
		took = append(took, c.Net.Now()-start)
	}
	t.Logf("100 updates at once, 128 members: all know all after %v p50, %v p99; %d unknown after 10 s",
		durationQuantile(took, 0.5), durationQuantile(took, 0.99), unknown)
	if durationQuantile(took, 0.5) > time.Second || durationQuantile(took, 0.99) > 3*time.Second || unknown > 0 {
		t.Errorf("targets: 1 s, 3 s, 0")
	}
}

// massJoin lets all nodes join through the first node within 100 ms. It returns how long it takes
// until the users of each node see all of them.
func massJoin(o Options) time.Duration {
	c := New(o)
	c.start(c.Nodes[0])
	c.Run(time.Second)
	for _, node := range c.Nodes[1:] {
		c.After(time.Duration(c.rng.Int64N(int64(100*time.Millisecond))), func() {
			c.start(node)
			c.join(node, c.Nodes[0])
		})
	}
	start := c.Net.Now()
	c.RunUntil(5*time.Minute, 50*time.Millisecond, func() bool {
		for _, node := range c.Nodes {
			if !node.up || node.Core.Counts()[swim.Alive] < o.Nodes {
				return false
			}
			for _, other := range c.Nodes {
				if !node.Core.Member(other.Name).Shown {
					return false
				}
			}
		}
		return true
	})
	return c.Net.Now() - start
}

// X46: with ConfirmNewcomers, members that join at the same time must not stay hidden for long.
func TestConfirmedNewcomersAreSeenWithinSeconds(t *testing.T) {
	testkit.Long(t)
	for _, loss := range []float64{0, 0.02} {
		var took []time.Duration
		for seed := range runsOf(10, 200) {
			link := fixedLink
			link.Loss = loss
			took = append(took, massJoin(Options{Nodes: 128, Seed: uint64(seed), Link: link, Params: func(p *swim.Params) { p.ConfirmNewcomers = true }}))
		}
		t.Logf("mass join of 128 with ConfirmNewcomers, loss of %.0f %%: all see all after %v p50, %v max", 100*loss, durationQuantile(took, 0.5), durationQuantile(took, 1))
		if most := durationQuantile(took, 1); most > 10*time.Second {
			t.Errorf("loss of %.0f %%: new members are hidden for %v", 100*loss, most)
		}
	}
}

func TestDetectMassJoin(t *testing.T) {
	testkit.Long(t)
	for n, target := range map[int]time.Duration{128: 2 * time.Second, 256: 3 * time.Second, 512: 5 * time.Second} {
		if n > 256 && !*detectFlag {
			continue
		}
		var took []time.Duration
		for seed := range runsOf(2, 20) {
			took = append(took, massJoin(Options{Nodes: n, Seed: uint64(seed), Link: fixedLink}))
		}
		t.Logf("mass join of %d: all know all after %v p50, %v max", n, durationQuantile(took, 0.5), durationQuantile(took, 1))
		if durationQuantile(took, 0.5) > target {
			t.Errorf("mass join of %d: %v, target %v", n, durationQuantile(took, 0.5), target)
		}
	}
}

func TestDetectFrozen(t *testing.T) {
	for _, frozen := range []time.Duration{5 * time.Second, 60 * time.Second} {
		deaths, declaredDead, back := 0, 0, time.Duration(0)
		for seed := range runsOf(3, 50) {
			c := warmCluster(32, uint64(seed), fixedLink, nil)
			sick := c.Nodes[3]
			c.OnNotice = func(n *Node, x swim.Notice) {
				if x.Kind == swim.NoticeLeave && n == sick {
					declaredDead++
				} else if x.Kind == swim.NoticeLeave {
					deaths++
				}
			}
			c.Net.Pause(sick.i, true)
			c.Run(frozen)
			c.Net.Resume(sick.i)
			start := c.Net.Now()
			c.RunUntil(time.Minute, 20*time.Millisecond, func() bool {
				for _, n := range c.Nodes {
					if m := n.Core.Member(sick.Name); m.Gone() || m.State != swim.Alive {
						return false
					}
				}
				return true
			})
			back = max(back, c.Net.Now()-start)
		}
		t.Logf("one of 32 frozen for %v: %d leave events about it, it declared %d dead, back everywhere after %v at most", frozen, deaths, declaredDead, back)
		if declaredDead > 0 {
			t.Errorf("frozen for %v: it declared %d dead on waking", frozen, declaredDead)
		}
		if frozen == 5*time.Second && deaths > 0 || back > 3*time.Second {
			t.Errorf("frozen for %v: %d leave events, back after %v", frozen, deaths, back)
		}
	}
}

// TestDetectPartition measures how long a cluster takes to heal after a partition.
func TestDetectPartition(t *testing.T) {
	minorities := []int{1, 16}
	for _, minority := range testkit.Sample(t, minorities, minorities[1:]) {
		for _, outage := range []time.Duration{10 * time.Second, time.Minute, 10 * time.Minute, 24 * time.Hour} {
			if outage == 24*time.Hour && !*detectFlag {
				continue
			}
			limit := 30 * time.Second
			if outage > time.Minute {
				limit = 90 * time.Second
			}
			worst := time.Duration(0)
			for seed := range runsOf(1, 10) {
				c := warmCluster(32, uint64(seed), fixedLink, nil)
				for i := range minority {
					c.Net.Partition(1, i)
				}
				c.Run(outage)
				c.Net.Heal()
				start := c.Net.Now()
				c.RunUntil(5*time.Minute, 100*time.Millisecond, func() bool {
					for _, n := range c.Nodes {
						if n.Core.Counts()[swim.Alive] < len(c.Nodes) {
							return false
						}
					}
					return true
				})
				worst = max(worst, c.Net.Now()-start)
			}
			t.Logf("partition %d|%d for %v: everyone sees everyone %v after it heals, at most", minority, 32-minority, outage, worst)
			if worst > limit {
				t.Errorf("partition %d|%d for %v: %v, target %v", minority, 32-minority, outage, worst, limit)
			}
		}
	}
}

// TestDetectOneWayFaults has members that lose most packets in one direction.
func TestDetectOneWayFaults(t *testing.T) {
	testkit.Long(t)
	for _, what := range []string{"80 % of ingress lost", "80 % of egress lost", "one-way cut between two groups", "one-way flip-flop"} {
		healthy, sick := 0, 0
		n := 100
		if what == "one-way flip-flop" {
			n = 64 // preemptive refutation and a suspicion together last only a little over 20 s
		}
		for seed := range runsOf(1, 5) {
			c := warmCluster(n, uint64(seed), fixedLink, nil)
			bad := map[string]bool{}
			lossy := fixedLink
			lossy.Loss = 0.8
			switch what {
			case "80 % of ingress lost", "80 % of egress lost":
				bad["n7"] = true
				for i := range n {
					if what == "80 % of ingress lost" {
						c.Net.SetLink(i, 7, &lossy)
					} else {
						c.Net.SetLink(7, i, &lossy)
					}
				}
			case "one-way cut between two groups":
				for i := range 10 {
					for j := 10; j < 20; j++ {
						c.Net.Cut(i, j)
					}
				}
			case "one-way flip-flop":
				bad["n7"] = true
				var flip func(cut bool)
				flip = func(cut bool) {
					for i := range n {
						if cut {
							c.Net.Cut(i, 7)
						} else {
							c.Net.Mend(i, 7)
						}
					}
					c.After(20*time.Second, func() { flip(!cut) })
				}
				flip(true)
			}
			c.OnNotice = func(at *Node, x swim.Notice) {
				if x.Kind != swim.NoticeLeave && x.Kind != swim.NoticeJoin {
					return
				}
				if bad[x.Node.Name] {
					sick++
				} else if !bad[at.Name] {
					healthy++
				}
			}
			c.Run(time.Duration(fewOrFull(2, 5)) * time.Minute)
		}
		t.Logf("%s, %d members: %d transitions about healthy members at healthy ones, %d about sick ones", what, n, healthy, sick)
		if healthy > 0 {
			t.Errorf("%s: %d transitions about healthy members at healthy ones", what, healthy)
		}
		// hashicorp/memberlist declares the member dead and alive again in each period of 40 s.
		if want := runsOf(1, 5) * (n - 1); what != "one-way cut between two groups" && sick != want {
			t.Errorf("%s: %d transitions about the sick one, want one at each member: %d", what, sick, want)
		}
	}
}

// TestDetectFlapping cuts a member off for 20 s of every 40 s. Each other node reports three failures, and then
// holds the member down.
func TestDetectFlapping(t *testing.T) {
	const n, periods = 32, 12
	transitions := 0
	c := warmCluster(n, 1, fixedLink, nil)
	c.OnNotice = func(at *Node, x swim.Notice) {
		switch {
		case x.Kind != swim.NoticeLeave && x.Kind != swim.NoticeJoin:
		case x.Node.Name == "n7":
			transitions++
		case at.Name != "n7":
			t.Errorf("a transition of %s at %s", x.Node.Name, at.Name)
		}
	}
	for range periods {
		c.Net.Partition(1, 7)
		c.Run(20 * time.Second)
		c.Net.Heal()
		c.Run(20 * time.Second)
	}
	t.Logf("cut off for 20 s of every 40 s, %d times, %d members: %d transitions, %d without damping", periods, n, transitions, 2*periods*(n-1))
	if most := 5 * (n - 1); transitions > most {
		t.Errorf("%d transitions, want at most %d", transitions, most)
	}
	c.Run(time.Minute)
	for _, other := range c.Nodes {
		if !other.joined[7] {
			t.Errorf("%s never shows a member that has been well for a minute", other.Name)
		}
	}
}

// TestDetectCutOff cuts one member off for a minute. With hashicorp/memberlist, that member declares nine others
// dead in that time.
func TestDetectCutOff(t *testing.T) {
	for seed := range runsOf(2, 20) {
		c := warmCluster(32, uint64(seed), fixedLink, nil)
		declared, others := 0, 0
		c.OnNotice = func(at *Node, x swim.Notice) {
			switch {
			case x.Kind != swim.NoticeLeave:
			case at.Name == "n7":
				declared++
			case x.Node.Name != "n7":
				others++
			}
		}
		c.Net.Partition(1, 7)
		c.Run(time.Minute)
		c.Net.Heal()
		c.Run(30 * time.Second)
		t.Logf("one of 32 cut off for a minute: it declared %d dead; %d deaths of others than it", declared, others)
		if declared > 9 || others > 0 {
			t.Errorf("seed %d: a member that was cut off declared %d dead, at others %d are", seed, declared, others)
		}
	}
}

// TestDetectIsolatedForEver has a member that can send but receives nothing any more. The member
// refutes suspect messages that it cannot hear, but only for some time. Then the others declare it
// dead.
func TestDetectIsolatedForEver(t *testing.T) {
	const n = 32
	for seed := range runsOf(2, 20) {
		c := warmCluster(n, uint64(seed), fixedLink, nil)
		for i := range n {
			c.Net.Cut(i, 7)
		}
		p := swim.LAN()
		_, shortest, _ := p.SuspicionTimes(n)
		start := c.Net.Now()
		known := c.RunUntil((health.PreemptiveRefuteTimeouts+1)*shortest+5*time.Second, 100*time.Millisecond, func() bool {
			know, of := c.knowGone(map[*Node]bool{c.Nodes[7]: true}, c.Nodes[7])
			return know == of
		})
		t.Logf("an isolated member, %d members: known to all after %v", n, c.Net.Now()-start)
		if !known {
			t.Errorf("seed %d: a member that hears nobody is still one after %v", seed, c.Net.Now()-start)
		}
	}
}

// updateIsMissed changes the metadata of from, and reports whether some node lacks the change six seconds later.
func (c *Cluster) updateIsMissed(from *Node) bool {
	c.updateMeta(from, 20)
	want := from.Core.Incarnation()
	c.Run(6 * time.Second)
	return slices.ContainsFunc(c.Nodes, func(n *Node) bool { return n.Core.Member(from.Name).Incarnation < want })
}

// TestDetectMissed counts updates that gossip alone does not bring to every member.
func TestDetectMissed(t *testing.T) {
	testkit.Long(t)
	sizes := []int{3, 9, 10, 30, 64, 99, 100, 200}
	if *detectFlag {
		sizes = sizes[:0]
		for n := 3; n <= 200; n++ {
			sizes = append(sizes, n)
		}
	}
	for _, tt := range []struct{ loss, target float64 }{{0, 0.0001}, {0.10, 0.001}} {
		missed, sent := 0, 0
		for _, n := range sizes {
			link := fixedLink
			link.Loss = tt.loss
			c := warmCluster(n, uint64(n), link, func(p *swim.Params) { p.PushPullInterval, p.ProbeInterval = 0, 0 })
			for range fewOrFull(10, 100) {
				sent++
				if c.updateIsMissed(c.Nodes[c.rng.IntN(n)]) {
					missed++
				}
			}
		}
		t.Logf("updates that miss somebody by gossip alone, loss %.0f %%: %d of %d", 100*tt.loss, missed, sent)
		if float64(missed) > tt.target*float64(sent) {
			t.Errorf("loss %.0f %%: %d of %d updates miss somebody, target %.2f %%", 100*tt.loss, missed, sent, 100*tt.target)
		}
	}
}

func TestDetectChurn(t *testing.T) {
	testkit.Long(t)
	wrong, views := 0, 0
	worst := time.Duration(0)
	for seed := range runsOf(2, 10) {
		c := warmCluster(64+150, uint64(seed), fixedLink, nil)
		for _, n := range c.Nodes[64:] {
			c.crash(n)
		}
		c.Run(2 * time.Minute) // until the others have forgotten them
		next := 64
		lasts := 5 * time.Minute
		for at := 2 * time.Second; at < lasts; at += 2 * time.Second {
			c.After(at, func() {
				if i := c.rng.IntN(64); c.Nodes[i].up && !c.Nodes[i].leaving {
					c.leave(c.Nodes[i])
				}
				if next < len(c.Nodes) {
					c.restart(c.Nodes[next], false)
					next++
				}
			})
		}
		for at := 10 * time.Second; at < lasts; at += 10 * time.Second {
			c.After(at, func() {
				n := c.Nodes[c.rng.IntN(64)]
				if n.up && !n.leaving {
					c.crash(n)
					c.After(time.Second, func() { c.restart(n, true) })
				}
			})
		}
		check := func() (bad int) {
			live := c.live()
			up := map[string]bool{}
			for _, n := range live {
				up[n.Name] = true
			}
			for _, n := range live {
				for m := range n.Core.Members {
					if !m.Gone() != up[m.Name] {
						bad++
					}
				}
				views += len(live)
			}
			return bad
		}
		for range int(lasts / (5 * time.Second)) {
			c.Run(5 * time.Second)
			wrong += check()
		}
		start := c.Net.Now()
		c.RunUntil(5*time.Minute, 200*time.Millisecond, func() bool { return c.Disagreement() == "" })
		worst = max(worst, c.Net.Now()-start)
	}
	t.Logf("churn, 64 members: %.2f %% of views wrong meanwhile, true %v after it stopped", 100*float64(wrong)/float64(views), worst)
	if 100*wrong > 2*views || worst > 10*time.Second {
		t.Errorf("churn: %d of %d views wrong, true after %v; targets 2 %% and 10 s", wrong, views, worst)
	}
}

// TestGossipCreditReturnsWithADelegate shows that rounds in which the Delegate has
// nothing to send cost no credit: later updates are as fast as the first.
func TestGossipCreditReturnsWithADelegate(t *testing.T) {
	const n = 64
	c := warmCluster(n, 1, fixedLink, func(p *swim.Params) { p.UserGossip = true })
	for update := range 5 {
		// This many updates use up a burst.
		for range 8 {
			c.updateMeta(c.Nodes[1], 20)
			c.Run(20 * time.Millisecond)
		}
		c.Run(gossip.Burst * 200 * time.Millisecond)
		from := c.Nodes[0]
		c.updateMeta(from, 20)
		start := c.Net.Now()
		all := c.RunUntil(5*time.Second, 2*time.Millisecond, func() bool {
			for _, other := range c.Nodes {
				if other.Core.Member(from.Name).Incarnation < from.Core.Incarnation() {
					return false
				}
			}
			return true
		})
		if took := c.Net.Now() - start; !all || took > 60*time.Millisecond {
			t.Errorf("update %d reached everybody after %v: %v", update, took, all)
		}
	}
}
