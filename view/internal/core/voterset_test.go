package core

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// leaveSlowly calls Leave on members whose jobs do not return.
func (w *world) leaveSlowly(hosts ...*host) {
	for _, h := range hosts {
		h.stubborn = true
	}
	w.leave(hosts...)
}

func TestKillDuringLeaveKeepsTheQuorum(t *testing.T) {
	for _, c := range []struct {
		name                               string
		voters, zones, old, added, leaving int
		grace                              time.Duration
	}{
		{"one replica", 5, 1, 1, 1, 1, 15 * second},
		{"one voter", 1, 1, 3, 3, 3, 15 * second},
		{"one successor", 5, 1, 3, 1, 3, 15 * second},
		{"two successors", 5, 1, 3, 2, 3, 15 * second},
		{"zones", 3, 3, 3, 1, 2, 15 * second},
		{"scale down", 5, 1, 5, 0, 3, 15 * second},
		{"early kill", 5, 1, 3, 3, 3, 2 * second},
	} {
		seeds(t, c.name, 20, func(t *testing.T, seed int) {
			w := newWorld(t, seed, c.old).withJobs(64)
			w.conf.Settings.Voters, w.zones = c.voters, c.zones
			old := w.boot(c.old).pick(isAny, c.leaving)
			w.conf.Expect = 0
			w.startAll(c.old + c.added)
			w.sleep(5 * second)
			w.leaveSlowly(old...)
			w.sleep(c.grace)
			w.kill(old...)
			w.within(4500*ms, "all jobs run", w.allRun)
		})
	}
}

func TestOneSlowLeaveCostsNoFaultTolerance(t *testing.T) {
	for _, n := range []int{3, 5} {
		seeds(t, fmt.Sprint(n), 20, func(t *testing.T, seed int) {
			w := newWorld(t, seed, n).withJobs(64).boot(n)
			w.leaveSlowly(w.hosts[seed%n])
			w.sleep(2 * lease)
			if count(w.hosts, isVoter) != n {
				t.Errorf("%d voters during a slow leave, want %d:\n%s", count(w.hosts, isVoter), n, w.dump())
			}
		})
	}
}

func TestCoordinatorLeavesWhileAllOthersDrain(t *testing.T) {
	w := newWorld(t, 1, 3).withJobs(64).boot(3)
	first := w.where(isCoordinator)[0]
	w.leaveSlowly(slices.Clone(w.hosts)...)
	w.sleep(2 * lease)
	first.stubborn = false
	w.within(lease, "the end of its Leave", func() bool { return first.Progress().Left })
}

func TestStandbyAndOverdueMembersStayVoters(t *testing.T) {
	for _, stubborn := range []bool{false, true} {
		w := newWorld(t, 1, 3).withJobs(64).boot(3)
		for _, h := range w.hosts[:2] {
			h.stubborn = stubborn
			w.step(h, func() { h.SetStandby(true) })
		}
		if w.until(drain+3*lease, func() bool { return count(w.hosts, isVoter) < 3 }) {
			t.Errorf("stubborn %v: %d voters, want all 3 to keep their votes:\n%s", stubborn, count(w.hosts, isVoter), w.dump())
		}
	}
}

func TestSlowLeaveIsAnnouncedAfterHalfALease(t *testing.T) {
	w := newWorld(t, 1, 3).withJobs(64).boot(3)
	h := w.hosts[1]
	w.leaveSlowly(h)
	w.sleep(lease/2 - 100*ms)
	w.step(h, h.member.renewNow)
	w.within(300*ms, "standby", func() bool { return h.member.record.Standby })
}

func TestHandoverWaitsForTheLeasesOfANewView(t *testing.T) {
	owing := func(g *group) {
		g.p["a"].unfit, g.p["d"].granted = true, 4
		g.co.viewAt, g.co.readAt = g.now, g.now+testLease
	}
	action := func(g *group) string {
		g.co.reconfigureVoters()
		switch {
		case g.co.raft.BasicStatus().LeadTransferee != 0:
			return "hands over"
		case max(g.co.readAt, g.co.runAt) <= g.now+testLease/600:
			return "grants soon"
		}
		return "neither"
	}
	outcomes(t, owing, action, map[string]when{
		"grants soon": {
			"a member waits":        asItIs,
			"the time is nearly up": func(g *group) { g.now += testLease/20 - 1 },
		},
		"hands over": {
			"all have their leases": func(g *group) { g.p["d"].granted = 5 },
			"a former member waits": func(g *group) { g.p["d"].member = false },
			"the time is up":        func(g *group) { g.now += testLease / 20 },
		},
		"neither": {"the coordinator stays": func(g *group) { g.p["a"].unfit = false }},
	})
}
