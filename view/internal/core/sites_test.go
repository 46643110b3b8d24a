package core

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// site is where a group of three with Dir and Expect runs.
type site struct {
	trips [3]time.Duration // between three regions
	write time.Duration
	pause time.Duration // the longest of a process
	lease time.Duration // 0 is the default
}

var evenTrips = [3]time.Duration{100 * ms, 100 * ms, 100 * ms}

// trial is one run at a site.
type trial struct {
	*world
	aborted      bool // a job has ended with its lease
	longestLeave time.Duration
}

func (s site) begin(t *testing.T, seed int) *trial {
	r := &trial{world: newWorld(t, seed, 3).withJobs(25)}
	r.strict, r.conf.Durable, r.conf.Settings.Lease = true, true, cmp.Or(s.lease, lease)
	r.rand.Shuffle(3, func(i, j int) { s.trips[i], s.trips[j] = s.trips[j], s.trips[i] })
	r.roundTrips = s.trips
	r.slowWrites(s.write+2*ms, s.write+4*ms)
	r.startAll(3)
	r.within(5*time.Minute, "three voters", r.complete)
	r.sleep(3*r.conf.Settings.Lease + r.upTo(20*second))
	r.tamper = func(h *host) { r.aborted = r.aborted || len(h.member.unleased) > 0 }
	return r
}

func (r *trial) complete() bool {
	return len(r.hosts) == 3 && r.whole() && count(r.hosts, isVoter) == 3
}

// try fails if a group does not recover, or if more than that percentage of the runs abort a job.
func (s site) try(t *testing.T, percent int, event func(*trial)) {
	t.Helper()
	runs, aborts, stuck, longest := size(20, 200), 0, 0, time.Duration(0)
	for seed := range runs {
		r := s.begin(t, seed)
		event(r)
		r.sleep(2 * r.conf.Settings.Lease)
		if !r.until(2*time.Minute, r.whole) {
			stuck++
		}
		if r.aborted {
			aborts++
		}
		longest = max(longest, r.longestLeave)
	}
	t.Logf("round trips %v, writes %v, lease %v: of %d runs %d abort and %d are stuck; longest Leave %v",
		s.trips, s.write, cmp.Or(s.lease, lease), runs, aborts, stuck, longest.Round(100*ms))
	if stuck > 0 || 100*aborts > percent*runs {
		t.Error("too many")
	}
}

func (r *trial) loseCoordinator() { r.silence(r.where(isCoordinator)...) }

// loseInBursts drops half of all packets for 3 s in every 20.
func (r *trial) loseInBursts() {
	r.after(17*second, func() { r.loss = 0.5 })
	r.after(20*second, func() {
		r.loss = 0
		r.loseInBursts()
	})
}

// terminate ends a process when Group.Leave would return, or after the grace period.
func (r *trial) terminate(h *host, grace time.Duration) {
	began, drained := r.now, r.now
	r.step(h, h.Leave)
	var watch func()
	watch = func() {
		took := r.now - began
		r.longestLeave = max(r.longestLeave, took)
		if !h.member.resigned() {
			drained = r.now
		}
		switch {
		case h.dead:
		case took >= grace, r.now-drained >= 3*h.Lease() && h.LeaveExtension() == 0:
			r.kill(h)
		default:
			r.after(100*ms, watch)
		}
	}
	watch()
}

// replacePods is a Deployment's rollout: a new name at each interval, whether or not the last old pod has ended.
func (r *trial) replacePods(interval, grace time.Duration) {
	for i, old := range slices.Clone(r.hosts) {
		r.start(3 + i)
		r.sleep(interval)
		r.terminate(old, grace)
	}
	r.until(grace+second, func() bool { return len(r.hosts) == 3 })
}

// rollOut has the times of the manifests.
func (r *trial) rollOut() { r.replacePods(10*second, time.Minute) }

func TestSurvivorsKeepTheirJobsWithoutTheCoordinator(t *testing.T) {
	site{trips: evenTrips}.try(t, 5, (*trial).loseCoordinator)
	site{trips: threeRegions}.try(t, 5, (*trial).loseCoordinator)
}

func TestSiteKeepsItsJobsInBurstsOfLoss(t *testing.T) {
	testkit.Long(t)
	alone := func(r *trial) {
		r.loseInBursts()
		r.sleep(time.Minute)
	}
	inRollout := func(r *trial) {
		r.loseInBursts()
		r.sleep(r.upTo(20 * second))
		r.rollOut()
	}
	site{}.try(t, 5, alone)
	site{trips: threeRegions}.try(t, 5, inRollout)
	site{write: 280 * ms}.try(t, 0, alone) // the lease is a third of what the manual advises
}

func TestSiteWithSlowDisksKeepsItsQuorumInARollout(t *testing.T) {
	testkit.Long(t)
	site{write: 500 * ms}.try(t, 100, (*trial).rollOut)
	site{write: 800 * ms}.try(t, 100, (*trial).rollOut)
}

// The advice is that of "Tuning the lease" in docs/view.md.
func TestSiteThatFollowsTheAdviceOnTuning(t *testing.T) {
	testkit.Long(t)
	for _, s := range []site{
		{pause: 1500 * ms}, {write: 100 * ms}, {write: 1700 * ms}, {trips: evenTrips},
		{pause: 2 * second, trips: threeRegions, write: 500 * ms},
	} {
		s.lease = 2*s.pause + 30*slices.Max(s.trips[:]) + 30*s.write
		s.try(t, 0, func(r *trial) {
			for _, h := range r.hosts {
				h.frozen = r.now + s.pause
				r.sleep(2 * s.lease)
			}
			r.batch = drain - r.stopping
			r.replacePods(3*s.lease, drain+10*s.lease)
			r.within(drain+10*s.lease, "three voters", r.complete)
			r.sleep(3 * s.lease)
			r.loseCoordinator()
		})
	}
}

func TestFormerCoordinatorGetsNoTurnInTheElection(t *testing.T) {
	w := newWorld(t, 1, 3).boot(3)
	w.silence(w.where(isCoordinator)...)
	w.within(lease/5+30*ms, "a successor", func() bool { return slices.ContainsFunc(w.hosts, isCoordinator) })
}

// The outage is the worst for the coordinator: it gets every renewal, and no member without a vote gets an answer.
func TestRetriesOfAnOutageAreBounded(t *testing.T) {
	for _, n := range size([]int{16, 128}, []int{16, 64, 128, 1000}) {
		w := newWorld(t, 1, n)
		w.keys = w.keys[:1]
		w.boot(n)
		for _, h := range w.where(isPlain) {
			w.cuts[[2]string{"", h.name}] = true
		}
		total, peak := 0, 0
		for range 12 {
			w.sleep(second / 4)
			before := total
			total = 0
			for _, h := range w.where(isPlain) {
				total += h.member.tries
			}
			peak = max(peak, 4*(total-before))
		}
		t.Logf("%d members: %d renewals within one lease, at most %d a second", n, total, peak)
		if total < 10*n || peak > max(1700, 16*n) {
			t.Error("too few or too many")
		}
	}
}
