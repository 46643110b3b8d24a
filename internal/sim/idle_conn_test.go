//go:build !race

package sim

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file tests fast crash detection in clusters: the crash-detection connections (Config.Wires),
// the witnesses, and preemptive refutation.

// untilAllKnow ends the processes of some nodes at once, and returns how long it takes until every
// survivor has reported them all.
func (c *Cluster) untilAllKnow(t *testing.T, end func(*Cluster, *Node), victims []*Node) (took time.Duration) {
	t.Helper()
	start := c.Net.Now()
	for _, n := range victims {
		end(c, n)
	}
	missing := len(victims) * len(c.live())
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind != swim.NoticeLeave {
			return
		}
		if c.named(n, x.Node.Name).up {
			t.Errorf("%s reports %s, which lives", n, x.Node.Name)
		}
		missing, took = missing-1, c.Net.Now()-start
	}
	if !c.RunUntil(3*time.Minute, 20*time.Millisecond, func() bool { return missing == 0 }) {
		t.Fatalf("%d reports are missing", missing)
	}
	return took
}

func (c *Cluster) randomNodes(n int) (nodes []*Node) {
	for _, i := range c.rng.Perm(len(c.Nodes))[:n] {
		nodes = append(nodes, c.Nodes[i])
	}
	return nodes
}

// runWithResets lets time pass while a tenth of all idle connections is reset each second.
func (c *Cluster) runWithResets(d time.Duration) {
	for range d / time.Second {
		c.resetAllIdleConns(0.1)
		c.Run(time.Second)
	}
}

func killBehindProxy(c *Cluster, n *Node) {
	c.kill(n)
	c.Net.SetPort(n.i, simnet.Proxied)
}

// killContainer kills a process whose network interface goes a little later.
func killContainer(later time.Duration) func(*Cluster, *Node) {
	return func(c *Cluster, n *Node) {
		c.kill(n)
		c.After(later, func() { c.Net.SetPort(n.i, simnet.Silent) })
	}
}

// TestDetectByCause checks the times in the first table of docs/tuning.md.
func TestDetectByCause(t *testing.T) {
	testkit.Long(t)
	const ms = time.Millisecond
	for _, tt := range []struct {
		cause string
		end   func(*Cluster, *Node)
		share float64 // of the members; one at least
		most  time.Duration
		seeds int // in the full run of 1,000 members; smaller clusters have 100
	}{
		{"kill", (*Cluster).kill, 0, 160 * ms, 100},
		{"kill-twentieth", (*Cluster).kill, 0.05, 300 * ms, 100},
		{"kill-fifth", (*Cluster).kill, 0.2, 300 * ms, 100},
		{"halt", (*Cluster).halt, 0, 2200 * ms, 20},
		{"container", killContainer(50 * ms), 0, 600 * ms, 20},
		{"container-sooner", killContainer(10 * ms), 0, 600 * ms, 20},
		{"proxy", killBehindProxy, 0, 2200 * ms, 20},
		{"power", (*Cluster).crash, 0, 10500 * ms, 20},
	} {
		for _, n := range []int{8, 128, 1000} {
			t.Run(fmt.Sprint(tt.cause, "/", n), func(t *testing.T) {
				runs := runsOf(5, 100)
				if n == 1000 {
					runs = runsOf(1, tt.seeds)
				}
				var took []time.Duration
				for seed := range uint64(runs) {
					c := warmCluster(n, seed, fixedLink, nil)
					took = append(took, c.untilAllKnow(t, tt.end, c.randomNodes(max(1, int(math.Round(tt.share*float64(n)))))))
					if took[seed] > tt.most {
						t.Errorf("seed %d: known to all after %v; the target is %v", seed, took[seed], tt.most)
					}
				}
				median, most := durationQuantile(took, 0.5), durationQuantile(took, 1)
				t.Logf("%d runs: known to all after %.3f s, at most %.3f s", runs, median.Seconds(), most.Seconds())
			})
		}
	}
}

// withNeighbours returns n and the nodes at the other ends of its idle connections.
func withNeighbours(n *Node) []*Node {
	nodes := []*Node{n}
	for _, w := range n.idleConns {
		nodes = append(nodes, w.other.node)
	}
	return nodes
}

// A member is killed together with all its neighbours, so no survivor had an idle connection to it.
func TestLookingAroundFindsAMemberWithoutNeighbours(t *testing.T) {
	took := func(off ...string) time.Duration {
		c := warmCluster(32, 0, fixedLink, switchOff(off...))
		return c.untilAllKnow(t, (*Cluster).kill, withNeighbours(c.Nodes[0]))
	}
	with, without := took(), took("neighbour checks")
	t.Logf("known to all after %v, and after %v without looking around", with, without)
	if with > 200*time.Millisecond || without < time.Second {
		t.Errorf("known to all after %v with looking around, and %v without; want at most 200ms, and at least 1s", with, without)
	}
}

// When a fifth of a large cluster is killed, it happens by chance that many victims are next to each other.
func TestNineNeighboursCrashTogether(t *testing.T) {
	c := warmCluster(64, 0, fixedLink, nil)
	victims := []*Node{c.Nodes[0]}
	for i := 0; len(victims) < 9; i++ {
		for _, w := range victims[i].idleConns {
			if !slices.Contains(victims, w.other.node) {
				victims = append(victims, w.other.node)
			}
		}
	}
	if took := c.untilAllKnow(t, (*Cluster).kill, victims); took > 200*time.Millisecond {
		t.Errorf("known to all after %v", took)
	}
}

// The rules for a mass crash must not shorten the time that a running member has to answer.
func TestForgedDeadMsgAfterManyCrashesRemovesNobody(t *testing.T) {
	for _, after := range []time.Duration{130 * time.Millisecond, 5 * time.Second} {
		c := warmCluster(64, 0, LocalLink, nil)
		left := c.countLeaves()
		for _, n := range c.Nodes[10:14] {
			c.kill(n)
		}
		c.Run(after)
		c.Schedule(Fault{At: c.Net.Now(), Verb: "reject", Nodes: []int{1}, Lasts: 40 * time.Millisecond})
		c.Run(time.Millisecond)
		c.accuse(c.Nodes[2], c.Nodes[1], 1, "n3", true)
		c.Run(6 * time.Second)
		if left["n1"] > 0 {
			t.Errorf("%v after the crashes: %d reports", after, left["n1"])
		}
	}
}

// After a false suspicion gossip sends fewer packets for a while. That must not delay the update
// about a crash.
func TestCrashAfterARefutationIsKnownAsSoon(t *testing.T) {
	testkit.Long(t)
	for seed := range uint64(10) {
		c := warmCluster(64, seed, fixedLink, nil)
		c.accuse(c.Nodes[0], c.Nodes[1], 1, "n2", false)
		c.Run(5 * time.Second)
		if took := c.untilAllKnow(t, (*Cluster).kill, c.randomNodes(12)); took > 170*time.Millisecond {
			t.Errorf("seed %d: known to all after %v", seed, took)
		}
	}
}

func TestMissedDeadMsgIsRequested(t *testing.T) {
	c := warmCluster(32, 0, fixedLink, nil)
	victim := c.Nodes[0]
	distant := slices.IndexFunc(c.Nodes, func(n *Node) bool {
		return n != victim && !slices.ContainsFunc(n.idleConns, func(w *idleConn) bool { return w.other.node == victim })
	})
	c.After(90*time.Millisecond, func() { c.Net.Partition(1, distant) })
	c.After(155*time.Millisecond, c.Net.Heal)
	if took := c.untilAllKnow(t, (*Cluster).kill, []*Node{victim}); took < 155*time.Millisecond || took > 200*time.Millisecond {
		t.Errorf("known to all after %v", took)
	}
}

// Faults that look like a crash in one way or another, while the member lives.
func TestRunningMembersAreNotDeclaredDead(t *testing.T) {
	testkit.Long(t)
	faults := func(lines string) func(*Cluster) {
		return func(c *Cluster) {
			run, err := ParseCase("cluster nodes=2 ends=1m\n" + lines)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range run.Faults {
				f.At += c.Net.Now()
				c.Schedule(f)
			}
		}
	}
	for name, fault := range map[string]func(*Cluster){
		"frozen":                                faults("0s pause n1 for=3.5s stopped"),
		"full accept queue":                     faults("0s backlog n1 for=20s\n1s reset n1 share=1"),
		"rejected":                              faults("0s reject n1 for=3s"),
		"rejected, some idle connections reset": faults("0s reject n1 share=0.3 for=3s"),
		"rejected, all idle connections reset":  faults("0s reject n1 share=1 for=3s"),
		"rejected, reset in turn":               faults("0s reject n1 share=0.3 for=3s\n30ms reset n1 share=0.3\n90ms reset n1 share=0.5\n1.5s reset n1 share=1"),
		"shut down and started":                 faults("0s shutdown n1 for=2s"),
		"killed and started at once":            faults("0s kill n1 for=50ms"),
		"forged witnesses": func(c *Cluster) {
			faults("0s reject n1 for=3s")(c)
			for _, n := range c.Nodes[2:] {
				for _, witness := range []string{"n0", "n2", "n3", n.Name} {
					c.handle(n, nonMemberAddr, wire.Suspect{Incarnation: 1, Node: []byte("n1"), From: []byte(witness), Ended: true}.Append(nil))
					c.perform(n)
				}
			}
		},
	} {
		for _, n := range []int{2, 3, 8, 32} {
			for seed := range uint64(runsOf(10, 100)) {
				c := warmCluster(n, seed, LocalLink, nil)
				left := c.countLeaves()
				fault(c)
				c.Run(30 * time.Second)
				if len(left) > 0 {
					t.Errorf("%s, %d members, seed %d: reported as gone: %v", name, n, seed, left)
				}
			}
		}
	}
}

func TestResetIdleConnsCauseNoFalseDeath(t *testing.T) {
	testkit.Long(t)
	minutes := time.Duration(fewOrFull(1, 5)) * time.Minute
	lossy := func(loss float64) func(*Cluster) {
		return func(c *Cluster) {
			link := fixedLink
			link.Loss = loss
			c.Net.SetDefault(link)
			c.runWithResets(minutes)
		}
	}
	for name, run := range map[string]func(*Cluster){
		"loss-20": lossy(0.2),
		"loss-30": lossy(0.3),
		"one-way-cut": func(c *Cluster) {
			for i := range 100 {
				c.Net.Cut(i/10, 10+i%10)
			}
			c.runWithResets(minutes)
		},
		// After the first false alarms, silence is no evidence any more.
		"frozen": func(c *Cluster) {
			c.runWithResets(time.Minute)
			for _, n := range c.randomNodes(6) {
				c.Net.Pause(n.i, true)
				c.resetIdleConns(n, 1)
				c.runWithResets(5 * time.Second)
				c.Net.Resume(n.i)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(runsOf(1, 20)) {
				c := warmCluster(64, seed, fixedLink, nil)
				left := c.countLeaves()
				run(c)
				if len(left) > 0 {
					t.Errorf("seed %d: reported as gone: %v", seed, left)
				}
			}
		})
	}
}

// Every member restarts in turn, and is back after two seconds.
func TestRollingRestart(t *testing.T) {
	testkit.Slow(t)
	n := fewOrFull(32, 128)
	for _, tt := range []struct {
		name      string
		end       func(*Cluster, *Node)
		tolerance time.Duration
		told      int // of each restart
	}{
		{"Shutdown", (*Cluster).shutDown, 0, 0},
		{"killed", (*Cluster).kill, 0, n - 1},
		{"killed, with RestartTolerance", (*Cluster).kill, 3 * time.Second, 0},
	} {
		c := warmCluster(n, 0, LocalLink, func(p *swim.Params) { p.RestartTolerance = tt.tolerance })
		left := c.countLeaves()
		for _, node := range c.Nodes {
			tt.end(c, node)
			c.Run(2 * time.Second)
			if left[node.Name] != tt.told {
				t.Errorf("%s: %d members have reported %s, want %d", tt.name, left[node.Name], node, tt.told)
			}
			delete(left, node.Name)
			c.restart(node, false)
			c.Run(time.Second)
		}
		c.Run(time.Minute)
		if len(left) > 0 || c.Disagreement() != "" {
			t.Errorf("%s: reported while they ran: %v. %s", tt.name, left, c.Disagreement())
		}
	}
}

// However soon a new process takes the place of a killed one, it is a member a second later, and
// stays one.
func TestSuccessorIsNotDeclaredDead(t *testing.T) {
	step := testkit.Sample(t, 5*time.Millisecond, 50*time.Millisecond)
	for after := time.Duration(0); after < 300*time.Millisecond; after += step {
		c := warmCluster(16, uint64(after), LocalLink, nil)
		c.kill(c.Nodes[1])
		c.Run(after)
		c.restart(c.Nodes[1], false)
		c.Run(50 * time.Millisecond) // for its refutation
		left := c.countLeaves()
		c.Run(time.Second)
		wrong := c.Disagreement()
		c.Run(30 * time.Second)
		if len(left) > 0 || wrong != "" {
			t.Errorf("back after %v: reported as gone: %v. %s", after, left, wrong)
		}
	}
}

// The new metadata of a successor must not count as a late update of the crashed process. So a successor that
// stalls just after its Join gets the time of an ordinary suspicion.
func TestSuccessorWithNewMetadataMayStall(t *testing.T) {
	for _, fault := range []Fault{{Verb: "pause", Lasts: 3 * time.Second}, {Verb: "reject", Lasts: time.Second}} {
		for _, after := range []time.Duration{20 * time.Millisecond, 300 * time.Millisecond} {
			for runs := time.Duration(0); runs <= 20*time.Millisecond; runs += 4 * time.Millisecond {
				c := warmCluster(16, uint64(runs), fixedLink, nil)
				n, reported := c.Nodes[1], map[*Node]bool{}
				c.kill(n)
				c.Run(after)
				n.firstMeta = []byte("new")
				c.restart(n, false)
				c.OnNotice = func(at *Node, x swim.Notice) {
					if x.Node.Name == n.Name && string(x.Node.Meta) == "new" && x.Kind == swim.NoticeLeave {
						reported[at] = true
					}
				}
				fault.At, fault.Nodes = c.Net.Now()+runs, []int{1}
				c.Schedule(fault)
				c.Run(5 * time.Second)
				if len(reported) > 0 {
					t.Errorf("back after %v, %s %v later: %d members report the new process", after, fault.Verb, runs, len(reported))
				}
			}
		}
	}
}

// A successor that calls no Join knows no member, so its refutations reach nobody.
func TestSuccessorWithoutJoinIsNotDeclaredDead(t *testing.T) {
	for _, tolerance := range []time.Duration{0, 3 * time.Second} {
		for _, n := range []int{2, 3, 16} {
			c := warmCluster(n, 0, LocalLink, func(p *swim.Params) { p.RestartTolerance = tolerance })
			left := c.countLeaves()
			c.kill(c.Nodes[1])
			c.Run(50*time.Millisecond + tolerance/2)
			c.start(c.Nodes[1])
			c.Run(time.Minute)
			if len(left) > 0 || c.Disagreement() != "" {
				t.Errorf("%d members, tolerance %v: reported as gone: %v. %s", n, tolerance, left, c.Disagreement())
			}
		}
	}
}

// The witnesses ask once more at the very end of RestartTolerance.
func TestRestartToleranceHoldsToItsEnd(t *testing.T) {
	const tolerance = 2950 * time.Millisecond
	c := warmCluster(8, 0, fixedLink, func(p *swim.Params) { p.RestartTolerance = tolerance })
	left := c.countLeaves()
	c.kill(c.Nodes[1])
	c.Run(tolerance - 10*time.Millisecond)
	c.start(c.Nodes[1])
	c.Run(time.Second)
	if len(left) > 0 {
		t.Errorf("reported as gone: %v", left)
	}
}

// The first member of a cluster often calls no Join. Without idle connections, the others would
// still list it when its supervisor has started it again. So they must take it back if it restarts
// soon.
func TestSuccessorWithoutJoinIsTakenBack(t *testing.T) {
	for down, taken := range map[time.Duration]bool{time.Second: true, 4 * time.Second: true, 20 * time.Second: false} {
		for _, n := range []int{2, 3, 16} {
			c := warmCluster(n, 0, LocalLink, nil)
			c.kill(c.Nodes[1])
			c.Run(down)
			c.start(c.Nodes[1])
			c.Run(35 * time.Second)
			if (c.Disagreement() == "") != taken {
				t.Errorf("%d members, back after %v: taken back: %v", n, down, !taken)
			}
		}
	}
}

// A member that has sent a close notification on its idle connections gets the time of an ordinary
// suspicion, also when its neighbour crashes meanwhile.
func TestCrashDoesNotRemoveANeighbourThatRestarts(t *testing.T) {
	for _, n := range []int{4, 5, 6, 7, 16} {
		for killed := 1; killed < n; killed++ {
			c := warmCluster(n, 0, LocalLink, nil)
			left := c.countLeaves()
			c.shutDown(c.Nodes[0])
			c.kill(c.Nodes[killed])
			c.Run(3 * time.Second)
			if left["n0"] > 0 || len(left) != 1 {
				t.Errorf("n%d of %d is killed: reported as gone: %v", killed, n, left)
			}
		}
	}
}

// The witnesses of two crashes check their new neighbours, and both find a member whose idle
// connections have not broken.
func TestTwoCrashesRemoveNoBystander(t *testing.T) {
	freeze := func(c *Cluster, n *Node) { c.Net.Pause(n.i, true) }
	for how, stop := range map[string]func(*Cluster, *Node){"frozen": freeze, "shut down": (*Cluster).shutDown} {
		for killed := 2; killed < 12; killed++ {
			c := warmCluster(12, 0, LocalLink, nil)
			left := c.countLeaves()
			stop(c, c.Nodes[0])
			c.kill(c.Nodes[killed-1])
			c.kill(c.Nodes[killed])
			c.Run(3 * time.Second)
			if left["n0"] > 0 || len(left) != 2 {
				t.Errorf("n0 is %s, n%d and n%d are killed: reported as gone: %v", how, killed-1, killed, left)
			}
		}
	}
}

// A firewall rejects three members, and resets half of their idle connections. A member that has
// lost only one idle connection can still get two witnesses, because a node that checks a new
// neighbour may become the second witness.
func TestOneResetIdleConnCausesNoFalseDeath(t *testing.T) {
	for seed := range uint64(runsOf(20, 300)) {
		c := warmCluster(8, seed, LocalLink, nil)
		left := c.countLeaves()
		for i := 1; i <= 3; i++ {
			c.Schedule(Fault{At: c.Net.Now(), Verb: "reject", Nodes: []int{i}, Share: 0.5, Lasts: 3 * time.Second})
		}
		c.Run(5 * time.Second)
		if len(left) > 0 {
			t.Errorf("seed %d: reported as gone: %v", seed, left)
		}
	}
}

// A member that a firewall cuts off refutes preemptively. That is a sign of life, even if it brings
// new metadata too.
func TestPreemptiveRefutationWithAnUpdateCausesNoFalseDeath(t *testing.T) {
	for after := time.Duration(0); after < 100*time.Millisecond; after += 4 * time.Millisecond {
		c := warmCluster(8, uint64(after), fixedLink, nil)
		left := c.countLeaves()
		c.Schedule(Fault{At: c.Net.Now(), Verb: "reject", Nodes: []int{1}, Share: 1, Lasts: 3 * time.Second})
		c.After(after, func() { c.updateMeta(c.Nodes[1], 8) })
		c.Run(5 * time.Second)
		if len(left) > 0 {
			t.Errorf("update after %v: reported as gone: %v", after, left)
		}
	}
}

// When half of the members seem to crash, a firewall may be the reason.
func TestManyCrashesTakeTheOrdinaryTime(t *testing.T) {
	c := warmCluster(32, 0, fixedLink, nil)
	left := c.countLeaves()
	for _, n := range c.randomNodes(16) {
		c.kill(n)
	}
	c.Run(5 * time.Second)
	if len(left) > 8 {
		t.Errorf("%d of 32 members were declared dead at once", len(left))
	}
	c.Run(10 * time.Second)
	if c.Disagreement() != "" {
		t.Errorf("the members disagree 15 s after the crashes: %s", c.Disagreement())
	}
}

// An idle cluster has four idle connections at each member, keeps them, and sends the same packets
// as without idle connections.
func TestIdleConnsCostNoPacket(t *testing.T) {
	with, without := warmCluster(16, 0, fixedLink, nil), warmCluster(16, 0, fixedLink, switchOff("idle connections"))
	before := slices.Clone(with.Nodes[0].idleConns)
	with.Run(10 * time.Minute)
	without.Run(10 * time.Minute)
	if with.messages != without.messages {
		t.Errorf("messages by type: %v with idle connections, %v without", with.messages[:14], without.messages[:14])
	}
	if after := with.Nodes[0].idleConns; len(after) != 4 || !slices.Equal(before, after) {
		t.Errorf("%d idle connections at first, and %d others later", len(before), len(after))
	}
}

// A device on the path closes only the neighbours' ends of the idle connections, and rejects
// everything for 0.3 s. The member notices nothing, and the neighbours see exactly what a crash
// looks like.
func TestImitatedCrashIsShortAndRestartToleranceHidesIt(t *testing.T) {
	for _, tolerance := range []time.Duration{0, time.Second} {
		for seed := range uint64(20) {
			c := warmCluster(16, seed, LocalLink, func(p *swim.Params) { p.RestartTolerance = tolerance })
			left := c.countLeaves()
			for _, w := range c.Nodes[1].idleConns {
				c.notifyEnd(w.other, swim.ConnClosed)
			}
			c.Schedule(Fault{At: c.Net.Now(), Verb: "reject", Nodes: []int{1}, Lasts: 300 * time.Millisecond})
			c.Run(1500 * time.Millisecond)
			if tolerance > 0 && len(left) > 0 || c.Disagreement() != "" {
				t.Errorf("tolerance %v, seed %d: reported as gone: %v. %s", tolerance, seed, left, c.Disagreement())
			}
		}
	}
}

// The limit on preemptive refutations is for one round of probes, not for the life of a member.
func TestMemberRefutesPreemptivelyAtEachOutage(t *testing.T) {
	c := warmCluster(8, 0, fixedLink, nil)
	left := c.countLeaves()
	for i := range 4 {
		c.Schedule(Fault{At: c.Net.Now(), Verb: "reject", Nodes: []int{1}, Share: 1, Lasts: 3 * time.Second})
		c.Run(5 * time.Minute)
		if len(left) > 0 {
			t.Fatalf("outage %d: reported as gone: %v", i+1, left)
		}
	}
}
