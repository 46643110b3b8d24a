package sim

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover "Gray failures" in docs/protocol.md.

var graySeeds = flag.Uint64("sim.gray", 0, "with how many seeds to run each gray failure")

// grayRun is a cluster whose first members get sick. It records the events at the healthy ones.
type grayRun struct {
	*Cluster
	sick                int
	leaves, joins       int // about sick members
	lastLeave, lastJoin time.Duration
	innocent            int // leave events about healthy members
	hidings             int // at any node, because of loss
}

func newGrayRun(nodes, sick int, seed uint64, params func(*swim.Params)) *grayRun {
	r := &grayRun{sick: sick}
	r.Cluster = New(Options{Nodes: nodes, Seed: seed, Link: LocalLink, Warm: true, Check: nodes <= 16, Shared: nodes > 128, Params: params})
	r.quiet = never
	r.OnNotice = func(n *Node, x swim.Notice) {
		switch about := r.named(n, x.Node.Name); {
		case n.i < sick:
		case x.Kind == swim.NoticeLeave && about.i >= sick:
			r.innocent++
		case x.Kind == swim.NoticeLeave:
			r.leaves++
			r.lastLeave = r.Net.Now()
		case x.Kind == swim.NoticeJoin && about.i < sick:
			r.joins++
			r.lastJoin = r.Net.Now()
		}
	}
	r.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceLossy {
			r.hidings++
		}
	}
	r.Run(15*time.Second + time.Duration(seed)*37*time.Millisecond%time.Second)
	return r
}

// lose lets the sick members lose packets for some time, and returns when that began.
func (r *grayRun) lose(loss simnet.NodeLoss, lasts time.Duration) (began time.Duration) {
	began = r.Net.Now()
	for i := range r.sick {
		r.Net.SetLoss(i, loss)
	}
	r.Run(lasts)
	return began
}

// expect requires that many leave and join events about each sick member at each healthy one, and no others.
func (r *grayRun) expect(t *testing.T, leaves, joins int) {
	t.Helper()
	r.must(t)
	if pairs := r.sick * (len(r.Nodes) - r.sick); r.leaves != leaves*pairs || r.joins != joins*pairs || r.innocent != 0 {
		t.Errorf("seed %d: %d leaves and %d joins, want %d and %d; %d events about healthy members",
			r.options.Seed, r.leaves, r.joins, leaves*pairs, joins*pairs, r.innocent)
	}
}

func bothWays(share float64) simnet.NodeLoss { return simnet.NodeLoss{In: share, Out: share} }

// eachGraySize runs f with 8 members and several seeds, and with 128 members and fewer seeds.
func eachGraySize(t *testing.T, name string, f func(t *testing.T, nodes int, seeds uint64)) {
	t.Run(name+"/8", func(t *testing.T) { f(t, 8, cmp.Or(*graySeeds, 6)) })
	t.Run(name+"/128", func(t *testing.T) { f(t, 128, max(*graySeeds/10, 1)) })
}

func TestLossyMemberGoesOnceAndReturns(t *testing.T) {
	testkit.Long(t)
	for _, loss := range []simnet.NodeLoss{bothWays(0.65), bothWays(0.8), {In: 0.8}, {Out: 0.8}} {
		eachGraySize(t, fmt.Sprintf("in %v, out %v", loss.In, loss.Out), func(t *testing.T, nodes int, seeds uint64) {
			if nodes == 8 {
				seeds = max(seeds, 40) // about one run in a hundred takes over 10 s
			}
			var out, back []time.Duration
			for seed := range seeds {
				r := newGrayRun(nodes, 1, seed, nil)
				began := r.lose(loss, time.Minute)
				repaired := r.lose(simnet.NodeLoss{}, time.Minute)
				r.expect(t, 1, 1)
				out, back = append(out, r.lastLeave-began), append(back, r.lastJoin-repaired)
			}
			slices.Sort(out)
			slices.Sort(back)
			t.Logf("%d runs: out of all lists after %.1f s, at worst %.1f s; back after %.1f s, at worst %.1f s",
				seeds, out[seeds/2].Seconds(), out[seeds-1].Seconds(), back[seeds/2].Seconds(), back[seeds-1].Seconds())
			turns := time.Duration(nodes-8) * time.Second / 16 // the members confirm a report one after the other
			if out[seeds*9/10] > 10*time.Second+turns || out[seeds-1] > 12*time.Second+turns || back[seeds-1] > 30*time.Second {
				t.Error("too slow")
			}
		})
	}
}

// At first such a member looks like one that has crashed. So it may be declared dead, and return, before it is measured.
func TestNearlySilentMemberStaysOut(t *testing.T) {
	testkit.Long(t)
	for _, loss := range []simnet.NodeLoss{bothWays(0.9), {In: 0.95}, {Out: 0.95}} {
		var last time.Duration
		seeds, once := cmp.Or(*graySeeds, 5), 0
		for seed := range seeds {
			r := newGrayRun(8, 1, seed, nil)
			began := r.lose(loss, 2*time.Minute)
			r.must(t)
			if r.leaves-r.joins != 7 || r.lastJoin > began+time.Minute || r.innocent > 0 {
				t.Errorf("%+v, seed %d: %d leaves, %d joins until %v, %d events about healthy members", loss, seed, r.leaves, r.joins, r.lastJoin-began, r.innocent)
			}
			last = max(last, r.lastLeave-began)
			if r.joins == 0 {
				once++
			}
		}
		t.Logf("%+v: one event in %d of %d runs; out for good after %.1f s at worst", loss, once, seeds, last.Seconds())
	}
}

func TestHalfLostDoesNotFlap(t *testing.T) {
	testkit.Long(t)
	for _, share := range []float64{0.4, 0.5} {
		eachGraySize(t, fmt.Sprint(share), func(t *testing.T, nodes int, seeds uint64) {
			mayReturn := share == 0.4 // one attempt of a recovery in 1,400 passes, and a run has hundreds
			for seed := range max(seeds, 2) {
				r := newGrayRun(nodes, 1, seed, nil)
				r.lose(bothWays(share), 3*time.Minute)
				if r.leaves > 0 {
					r.Run(time.Minute) // the first event may have come at the very end
				}
				if r.joins > 0 && mayReturn {
					mayReturn = false // in one run only
					r.expect(t, 1, 1)
					continue
				}
				r.expect(t, min(r.leaves, 1), 0)
			}
		})
	}
}

func TestUsefulMemberStays(t *testing.T) {
	testkit.Long(t)
	loses := func(loss simnet.NodeLoss) func(*grayRun) { return func(r *grayRun) { r.lose(loss, 2*time.Minute) } }
	for name, fault := range map[string]func(*grayRun){
		"30% both ways": loses(bothWays(0.3)),
		"50% in":        loses(simnet.NodeLoss{In: 0.5}),
		"50% out":       loses(simnet.NodeLoss{Out: 0.5}),
		"80% of UDP":    loses(simnet.NodeLoss{In: 0.8, Out: 0.8, OnlyPackets: true}),
		"two bad links": func(r *grayRun) {
			for _, peer := range []int{1, 2} {
				r.Net.SetLink(0, peer, &simnet.Link{Latency: LocalLink.Latency, Loss: 0.85})
			}
			r.Run(2 * time.Minute)
		},
		"forged reports, a cut link and pauses": func(r *grayRun) {
			r.Net.Cut(0, 2)
			r.forgeReports(r.Nodes[1], r.Nodes[0])
			for range 5 {
				r.Run(4 * time.Second)
				r.Net.Pause(0, true)
				r.Run(2 * time.Second)
				r.Net.Resume(0)
			}
		},
		"outages of 3 s": func(r *grayRun) {
			for range 8 {
				r.lose(bothWays(1), 3*time.Second)
				r.lose(bothWays(0.05), 12*time.Second)
			}
		},
		"stops of 3 s": func(r *grayRun) {
			for range 40 {
				r.Net.Pause(0, true)
				r.Run(3 * time.Second)
				r.Net.Resume(0)
				r.Run(200 * time.Millisecond)
			}
		},
		"forged reports, without UDP": func(r *grayRun) {
			r.forgeReports(r.Nodes[1], r.Nodes[0])
			r.Run(15 * time.Second)
			r.lose(simnet.NodeLoss{In: 1, OnlyPackets: true}, 15*time.Second)
		},
	} {
		eachGraySize(t, name, func(t *testing.T, nodes int, seeds uint64) {
			for seed := range seeds {
				r := newGrayRun(nodes, 1, seed, nil)
				fault(r)
				r.expect(t, 0, 0)
				if r.hidings > 0 {
					t.Errorf("seed %d: %d nodes have hidden a member", seed, r.hidings)
				}
			}
		})
	}
}

func TestFaultOfAllHidesNobody(t *testing.T) {
	testkit.Long(t)
	faults := map[string]func(*grayRun){"loss between two racks": func(r *grayRun) {
		link := &simnet.Link{Latency: LocalLink.Latency, Loss: 0.7}
		for i := range len(r.Nodes) / 2 {
			for j := len(r.Nodes) / 2; j < len(r.Nodes); j++ {
				r.Net.SetLink(i, j, link)
				r.Net.SetLink(j, i, link)
			}
		}
	}}
	for _, f := range []Fault{{Verb: "loss", Share: 0.2}, {Verb: "loss", Share: 0.4}, {Verb: "loss", Share: 0.65}, {Verb: "limit", Share: 0.2}, {Verb: "latency", By: time.Second}} {
		faults[f.String()] = func(r *grayRun) { r.Schedule(f) }
	}
	for name, fault := range faults {
		eachGraySize(t, name, func(t *testing.T, nodes int, seeds uint64) {
			for seed := range seeds {
				r := newGrayRun(nodes, 0, seed, nil)
				fault(r)
				r.Run(30 * time.Second)
				r.must(t)
				if r.hidings > 0 {
					t.Errorf("seed %d: %d nodes have hidden a member", seed, r.hidings)
				}
			}
		})
	}
}

func TestLossChecksCostFewPackets(t *testing.T) {
	testkit.Long(t)
	for loss, most := range map[float64]float64{0: 1, 0.01: 1.1} {
		eachGraySize(t, fmt.Sprint(loss), func(t *testing.T, nodes int, _ uint64) {
			packets := func(off bool) float64 {
				r := newGrayRun(nodes, 0, 1, func(p *swim.Params) { p.KeepLossy = off })
				r.Schedule(Fault{Verb: "loss", Share: loss})
				before := r.Net.Stats().Sent
				r.Run(2 * time.Hour / time.Duration(nodes))
				return float64(r.Net.Stats().Sent - before)
			}
			ratio := packets(false) / packets(true)
			t.Logf("%.3f times the packets", ratio)
			if ratio > most {
				t.Errorf("want %v at most", most)
			}
		})
	}
}

func TestHiddenMemberRestarts(t *testing.T) {
	testkit.Slow(t)
	for name, tt := range map[string]struct {
		end    func(*Cluster, *Node)
		times  int
		down   time.Duration
		moved  bool
		atOnce bool
	}{
		"at its address":     {end: (*Cluster).kill, times: 1, down: time.Minute},
		"again and again":    {end: (*Cluster).crash, times: 5, down: 10 * time.Second},
		"much later":         {end: (*Cluster).kill, times: 1, down: 6 * time.Minute, atOnce: true},
		"at another address": {end: (*Cluster).kill, times: 1, down: time.Minute, moved: true, atOnce: true},
		"after a leave":      {end: (*Cluster).leave, times: 1, down: time.Minute, atOnce: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newGrayRun(8, 1, 1, nil)
			r.lose(bothWays(0.65), 12*time.Second)
			r.lose(simnet.NodeLoss{}, 3*time.Second)
			for range tt.times {
				tt.end(r.Cluster, r.Nodes[0])
				r.Run(tt.down)
				r.restart(r.Nodes[0], tt.moved)
				r.Run(5 * time.Second)
			}
			if !tt.atOnce {
				r.expect(t, 1, 0)
				r.Run(25 * time.Second)
			}
			r.expect(t, 1, 1)
		})
	}
}

// Its own probes would take the new member a minute.
func TestNewMemberLearnsOfAHiddenMember(t *testing.T) {
	testkit.Slow(t)
	r := newGrayRun(64, 1, 1, nil)
	r.lose(bothWays(0.65), 15*time.Second)
	for _, n := range r.Nodes[1:4] {
		r.kill(n)
		r.Run(time.Second)
		r.restart(n, false)
		r.Run(6 * time.Second)
		if m := n.Core.Member("n0"); m.Shown || n.Core.Alone() {
			t.Errorf("%s lists n0, or has not joined", n)
		}
	}
}

// The experiments are figures 9 and 10 of Rapid (Suresh and others, USENIX ATC 2018).
func TestRapidsExperiments(t *testing.T) {
	testkit.Long(t)
	for name, phases := range map[string][2]simnet.NodeLoss{
		"80% out":               {{Out: 0.8}, {Out: 0.8}},
		"nothing in, half-time": {{In: 1}, {}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newGrayRun(1000, 10, 1, nil)
			began := r.Net.Now()
			for phase := range max(4, min(*graySeeds, 15)) {
				r.lose(phases[phase%2], 20*time.Second)
			}
			r.expect(t, 1, 0)
			t.Logf("out of all lists after %.1f s; observed for %v", (r.lastLeave - began).Seconds(), r.Net.Now()-began)
		})
	}
}
