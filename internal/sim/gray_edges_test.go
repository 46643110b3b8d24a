package sim

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// delay gives node 0 that round trip to all others.
func (r *grayRun) delay(roundTrip time.Duration) {
	link := &simnet.Link{Latency: simnet.Delay{Min: roundTrip / 2, Spread: time.Millisecond}}
	for peer := 1; peer < len(r.Nodes); peer++ {
		r.Net.SetLink(0, peer, link)
		r.Net.SetLink(peer, 0, link)
	}
}

// failedProbes runs the cluster for d, and returns after how long each probe has failed.
func (r *grayRun) failedProbes(d time.Duration) (after []time.Duration) {
	began := r.Net.Now()
	r.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceProbeFailed {
			after = append(after, r.Net.Now()-began)
		}
	}
	r.Run(d)
	return after
}

func TestSlowMemberIsLearnedInTenSeconds(t *testing.T) {
	testkit.Long(t)
	for _, roundTrip := range []time.Duration{400 * time.Millisecond, 650 * time.Millisecond, 950 * time.Millisecond} {
		for _, loss := range []float64{0, 0.01} {
			eachGraySize(t, fmt.Sprint(roundTrip, ",", loss), func(t *testing.T, nodes int, seeds uint64) {
				for seed := range seeds {
					r := newGrayRun(nodes, 1, seed, nil)
					r.Run(time.Duration(nodes) * time.Second) // all know its short round trip
					r.delay(roundTrip)
					r.lose(bothWays(loss), 10*time.Second)
					if failed := r.failedProbes(150 * time.Second); len(failed) > 0 {
						t.Errorf("seed %d: probes have failed at %v", seed, failed)
					}
					r.expect(t, 0, 0)
				}
			})
		}
	}
}

func TestSlowMemberDoesNotProlongTheProbesOfASilentHost(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(14) {
		r := newGrayRun(8, 1, seed, nil)
		r.delay(400 * time.Millisecond)
		r.Run(time.Minute)
		silent := r.Nodes[1+seed%7]
		var took []time.Duration
		r.OnTrace = func(n *Node, e swim.TraceEvent) {
			if e.Kind == swim.TraceProbeEnd && e.Node == silent.String() && n.i > 0 {
				took = append(took, e.D)
			}
		}
		r.crash(silent)
		r.Run(4 * time.Second)
		if len(took) == 0 || took[0] > 300*time.Millisecond {
			t.Errorf("seed %d: the probes took %v", seed, took)
		}
	}
}

func TestSlowMemberThatBecomesLossyIsHidden(t *testing.T) {
	testkit.Slow(t)
	seeds := testkit.Sample[uint64](t, 4, 1)
	for _, roundTrip := range []time.Duration{450 * time.Millisecond, 600 * time.Millisecond, 900 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			for seed := range seeds {
				r := newGrayRun(8, 1, seed, nil)
				r.delay(roundTrip)
				r.Run(2 * time.Minute)
				r.lose(bothWays(0.7), 3*time.Minute)
				r.expect(t, 1, 0)
			}
		})
	}
}

func wanTiming(p *swim.Params) {
	p.ProbeInterval, p.ProbeTimeout, p.SuspicionMult = 5*time.Second, 3*time.Second, 6
	p.GossipInterval, p.GossipNodes = 500*time.Millisecond, 4
}

func TestHiddenMemberReturnsWhenItIsUseful(t *testing.T) {
	testkit.Long(t)
	for name, tt := range map[string]struct {
		nodes        int
		params       func(*swim.Params)
		sick, within time.Duration
		roundTrip    time.Duration
		loss         simnet.NodeLoss
	}{
		"800 ms":     {nodes: 8, sick: 12 * time.Second, within: 40 * time.Second, roundTrip: 800 * time.Millisecond},
		"50% in":     {nodes: 8, sick: 12 * time.Second, within: 40 * time.Second, loss: simnet.NodeLoss{In: 0.5}},
		"25% both":   {nodes: 8, sick: 12 * time.Second, within: 40 * time.Second, loss: bothWays(0.25)},
		"WAN timing": {nodes: 5, sick: 2 * time.Minute, within: 30 * time.Second, params: wanTiming},
	} {
		t.Run(name, func(t *testing.T) {
			var back []time.Duration
			for seed := range cmp.Or(*graySeeds, 6) {
				r := newGrayRun(tt.nodes, 1, seed, tt.params)
				r.lose(bothWays(0.7), tt.sick)
				if tt.roundTrip > 0 {
					r.delay(tt.roundTrip)
				}
				repaired := r.lose(tt.loss, 2*time.Minute)
				r.expect(t, 1, 1)
				back = append(back, r.lastJoin-repaired)
			}
			slices.Sort(back)
			t.Logf("back after %v, in nine of ten runs after %v, at worst %v", back[len(back)/2], back[len(back)*9/10], slices.Max(back))
			if slices.Max(back) > tt.within {
				t.Error("too slow")
			}
		})
	}
}

func TestHalfLostLeavesAtMostThreeTimesInHalfAnHour(t *testing.T) {
	testkit.Long(t)
	for _, share := range []float64{0.4, 0.45, 0.5} {
		runs := map[int]int{}
		for seed := range cmp.Or(*graySeeds, 3) {
			r := newGrayRun(8, 1, seed, nil)
			r.lose(bothWays(share), 30*time.Minute)
			r.must(t)
			runs[(r.leaves+6)/7]++
			if r.leaves > 3*7 || r.innocent > 0 {
				t.Errorf("loss %v, seed %d: %d leaves at 7 members, %d events about healthy ones", share, seed, r.leaves, r.innocent)
			}
		}
		t.Logf("loss %v: runs by the number of leaves: %v", share, runs)
	}
}

func TestTwoLossyMembersOfEightGo(t *testing.T) {
	testkit.Slow(t)
	var slowest time.Duration
	for seed := range cmp.Or(*graySeeds, testkit.Sample[uint64](t, 6, 1)) {
		r := newGrayRun(8, 2, seed, nil)
		began := r.lose(bothWays(0.7), time.Minute)
		r.lose(simnet.NodeLoss{}, time.Minute)
		r.expect(t, 1, 1)
		slowest = max(slowest, r.lastLeave-began)
	}
	t.Logf("both are out after %v at worst", slowest)
}

// A transport that dials for each packet has few writers, which further pings to a lossy member would occupy.
func TestNothingIsMeasuredWithoutTCPPings(t *testing.T) {
	packets := func(keepLossy bool) uint64 {
		r := newGrayRun(8, 1, 1, func(p *swim.Params) { p.StreamPings, p.KeepLossy = false, keepLossy })
		r.lose(bothWays(0.3), time.Minute)
		return uint64(r.Net.Stats().Sent)
	}
	if got, want := packets(false), packets(true); got != want {
		t.Errorf("%d packets, and %d with KeepLossyMembers", got, want)
	}
}
