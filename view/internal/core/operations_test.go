package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

func (w *world) leaveAndWait(hosts ...*host) {
	w.t.Helper()
	hosts = slices.Clone(hosts)
	w.leave(hosts...)
	w.within(second, "Leave returns", func() bool { return !slices.ContainsFunc(hosts, func(h *host) bool { return !h.dead }) })
}

func (w *world) withJobs(keys int) *world {
	for w.jobs = true; len(w.keys) < keys; {
		w.keys = append(w.keys, fmt.Sprint(len(w.keys)))
	}
	return w
}

func (w *world) says(h *host, why string) {
	w.t.Helper()
	if got := h.Status().NoLease; !strings.Contains(got, why) {
		w.t.Errorf("%s says %q, want %q", h.name, got, why)
	}
}

func TestRollingRestartWithNewNames(t *testing.T) {
	for _, n := range []int{2, 3, 32} {
		seeds(t, fmt.Sprint(n), 20, func(t *testing.T, seed int) {
			w := newWorld(t, seed, n).boot(n)
			for i, old := range w.pick(isAny, n) {
				steps := []func(){func() { w.start(n + i) }, func() { w.leaveAndWait(old) }}
				for j := range steps { // half of the deployments start the new process first
					steps[(j+seed)%2]()
					w.within(2*second, "one view", w.whole)
				}
			}
			if w.leaders > 1+2 || w.notes[Lapsed] > 0 {
				t.Errorf("%d new leaders, %d lapses", w.leaders-1, w.notes[Lapsed])
			}
		})
	}
}

func TestNineShrinkToOneAndNone(t *testing.T) {
	for _, atOnce := range []int{1, 8, 9} {
		seeds(t, fmt.Sprint(atOnce), 50, func(t *testing.T, seed int) {
			w := newWorld(t, seed, 9).boot(9)
			for len(w.hosts) > 0 {
				w.leaveAndWait(w.pick(isAny, atOnce)...)
				w.sleep(2 * lease)
				if !w.whole() || w.notes[Lapsed] > 0 {
					t.Fatalf("%d lapses\n%s", w.notes[Lapsed], w.dump())
				}
			}
		})
	}
}

// The checker holds the tokens to rising.
func TestMajorityRestartsWithoutAnOperator(t *testing.T) {
	for _, durable := range []bool{false, true} {
		for _, killed := range []int{2, 3} {
			seeds(t, fmt.Sprint(killed, durable), 50, func(t *testing.T, seed int) {
				w := newWorld(t, seed, 3)
				w.conf.Durable = durable
				epoch := w.boot(3).hosts[0].epoch
				w.kill(w.pick(isAny, killed)...)
				w.sleep(time.Duration(seed%2) * w.upTo(5*second))
				w.startAll(3)
				w.within(4500*ms, "holders", w.whole)
				if durable != (w.hosts[0].epoch == epoch) {
					t.Error("the epoch must stay exactly if the files do")
				}
			})
		}
	}
}

func TestFoundRepairsALostMajority(t *testing.T) {
	seeds(t, "", 20, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 3).withJobs(64).boot(8)
		hung := w.pick(isPlain, seed%2) // a member whose job does not end must not hold the others up
		for _, h := range hung {
			h.stubborn = true
		}
		w.kill(w.pick(isVoter, 3)...)
		w.sleep(time.Minute)
		if len(w.where(isLeased)) > 0 {
			t.Fatal("a lease without an operator")
		}
		h := w.pick(isAny, 1)[0]
		w.says(h, "call Found")
		w.step(h, func() { h.Found() })
		w.within(4500*ms, "holders", func() bool { return holding(without(w.hosts, hung...)) })
	})
}

func TestFoundRefusesBesideALease(t *testing.T) {
	w := newWorld(t, 1, 8).boot(8)
	h := w.where(isPlain)[0]
	for _, voter := range w.where(isVoter) {
		w.cuts[[2]string{h.name, voter.name}] = true
	}
	for range 2 { // with a lease of its own, and without
		var founding *Founding
		w.step(h, func() { founding = h.Found() })
		w.sleep(2 * lease)
		if !founding.Done || !strings.Contains(founding.Refusal, "has a lease") {
			t.Errorf(`founding = %+v, want it done, and refused because a member "has a lease"`, founding)
		}
		if w.notes[EpochFounded] != 1 {
			t.Errorf("%d epochs were founded, want 1", w.notes[EpochFounded])
		}
	}
}

func TestOnlyFoundBeginsWithExpectZero(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.startAll(3)
	w.sleep(time.Minute)
	h := w.hosts[1]
	w.says(h, "only Found")
	w.step(h, func() { h.Found() })
	w.within(4500*ms, "holders", w.whole)
}

func TestIslandsBecomeOneGroup(t *testing.T) {
	seeds(t, "", 50, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 3)
		w.startAll(6)
		island := w.pick(isAny, 3)
		w.partition(island)
		w.sleep(10*second + w.upTo(second))
		if !holding(island) || w.breaches[twoEpochs] == 0 {
			t.Fatalf("no two groups\n%s", w.dump())
		}
		w.heal()
		w.within(2*lease, "one group", w.whole)
		if w.notes[EpochsMet] == 0 || w.hosts[0].Status().Exposed == "" {
			t.Error("nobody is told")
		}
	})
}

// One member remembers a voter set whose voters all come back empty on its side. But the group has
// moved on.
func TestMemoryOfALargerGroupPreventsAFounding(t *testing.T) {
	w := newWorld(t, 1, 3).boot(9)
	witness, voters := w.where(isPlain)[0], w.where(isVoter)
	w.partition([]*host{witness})
	for _, h := range voters {
		w.kill(h)
		w.sleep(2 * lease)
	}
	rest := without(w.hosts, witness)
	w.partition(rest)
	w.startAll(9)
	w.sleep(time.Minute)
	if w.notes[EpochFounded] != 1 {
		t.Fatalf("%d epochs were founded, want 1:\n%s", w.notes[EpochFounded], w.dump())
	}
	if !holding(rest) {
		t.Fatalf("the larger group has no settled view with all leases:\n%s", w.dump())
	}
}

func TestEpochFarAheadIsRefused(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.start(0).wallOff = 25 * time.Hour
	w.conf.Expect = 0
	h := w.start(1)
	w.sleep(2 * lease)
	if h.epoch != 0 || w.notes[EpochRefused] == 0 {
		t.Errorf("epoch = %d after %d refusals, want 0 after at least one:\n%s", h.epoch, w.notes[EpochRefused], w.dump())
	}
	w.says(h, "a day ahead")
}

func TestHiddenMemberHelpsToFound(t *testing.T) {
	for hidden := range 3 {
		w := newWorld(t, 1, 3).boot(3)
		w.tamper = func(h *host) {
			h.peers = slices.DeleteFunc(slices.Clone(h.peers), func(peer string) bool { return peer == name(hidden) && peer != h.name })
		}
		w.kill(w.hosts[1:]...)
		w.startAll(3)
		w.within(3*lease, "holders", w.whole)
	}
}

func TestSettingsChangeWhenAllAgree(t *testing.T) {
	for _, to := range []state.Settings{{Lease: 600 * ms, Voters: 3}, {Lease: 20 * second, Voters: 7}} {
		w := newWorld(t, 1, 8).boot(8)
		w.conf.Settings = to
		for i := range 7 {
			w.leaveAndWait(w.hosts[i])
			w.start(i)
			w.within(10*second, "one view", w.whole)
		}
		if got := w.hosts[0].Lease(); got != lease {
			t.Fatalf("the lease is %v while a member asks for the old one", got)
		}
		// The last one is expelled with its old lease, and the coordinator that knows of that lease dies.
		last := w.hosts[7]
		w.partition([]*host{last})
		w.falseDeath(last)
		w.within(lease, "the new setting", func() bool { return w.hosts[0].Lease() == to.Lease })
		w.sleep(50 * ms)
		w.kill(without(w.where(isCoordinator), last)...)
		w.sleep(time.Minute)
		w.kill(last)
		w.heal()
		w.startAll(8)
		w.sleep(time.Minute)
		if !w.whole() || len(w.where(isVoter)) != to.Voters || w.notes[Lapsed] != 1 {
			t.Errorf("%d lapses\n%s", w.notes[Lapsed], w.dump())
		}
	}
}

func TestVoterWithAFullDiskIsReplaced(t *testing.T) {
	for _, is := range []func(*host) bool{isFollower, isCoordinator} {
		w := newWorld(t, 1, 7)
		w.conf.Durable = true
		h := w.boot(7).where(is)[0]
		h.diskFull = true
		w.start(7)
		w.sleep(2 * lease)
		if !w.whole() {
			t.Fatalf("the group has no settled view with all leases:\n%s", w.dump())
		}
		if isVoter(h) {
			t.Fatalf("the member with the full disk is still a voter:\n%s", w.dump())
		}
		if len(w.where(isVoter)) != 5 {
			t.Fatalf("%d voters, want 5:\n%s", len(w.where(isVoter)), w.dump())
		}
		if h.Status().StoreError == "" {
			t.Fatalf("the member with the full disk reports no StoreError:\n%s", w.dump())
		}
		if w.notes[Lapsed] > 0 {
			t.Fatalf("%d leases have lapsed, want 0:\n%s", w.notes[Lapsed], w.dump())
		}
		h.diskFull = false
		w.within(lease+second, "a write", func() bool { return h.Status().StoreError == "" })
	}
}

func TestRestoredFileCostsTheVote(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.conf.Durable = true
	backup := w.boot(3).files[name(2)]
	w.start(3)
	w.sleep(lease)
	w.silence(w.hosts[2])
	w.files[name(2)], w.strict = backup, false
	h := w.start(2)
	disk := h.self.Disk
	w.sleep(3 * lease)
	if w.notes[RaftFailed] != 1 || len(w.breaches) != 1 {
		t.Errorf("Raft failed %d times, and the breaches are %v; want that one failure only:\n%s", w.notes[RaftFailed], w.breaches, w.dump())
	}
	if h.summary.IsVoter(disk) {
		t.Errorf("the restored file still has its vote:\n%s", w.dump())
	}
	if !w.whole() {
		t.Errorf("the group has no settled view with all leases:\n%s", w.dump())
	}
}

func TestSuspendEndsTheLease(t *testing.T) {
	w := newWorld(t, 1, 3).boot(3)
	h := w.where(isLeader)[0]
	w.suspend(h, time.Minute)
	w.sleep(time.Minute + ms)
	if w.acts(h, state.Leadership) || w.leaders != 2 {
		t.Errorf("the suspended leader still acts: %v, and there were %d leaders; want false, 2:\n%s", w.acts(h, state.Leadership), w.leaders, w.dump())
	}
}

func TestSlowDisksStillElect(t *testing.T) {
	seeds(t, "", 20, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 5)
		w.conf.Durable = true
		w.boot(5).write = 700 * ms
		w.kill(w.where(isCoordinator)...)
		w.within(10*lease, "holders", w.whole)
		if w.notes[SlowWrite] == 0 {
			t.Error("nobody is told")
		}
	})
}

func TestSlowJobsKeepTheirLeaseThroughARowOfJoins(t *testing.T) {
	w := newWorld(t, 1, 3).withJobs(512).boot(3)
	w.stopping = lease / 2
	for i := range 8 {
		w.start(3 + i)
		w.sleep(second)
	}
	w.within(2*lease, "one view", w.whole)
	if w.notes[Lapsed] > 0 {
		t.Errorf("%d lapses", w.notes[Lapsed])
	}
}

func TestAllLeaveWhileOthersArrive(t *testing.T) {
	for gap := -1200 * ms; gap < 1200*ms; gap += size(100*ms, 5*ms) {
		w := newWorld(t, int(gap), 3).boot(3)
		old := slices.Clone(w.hosts)
		w.after(max(0, gap), func() { w.leave(old...) })
		w.after(max(0, -gap), func() { w.start(3); w.start(4); w.start(5) })
		w.sleep(lease)
		w.within(lease, fmt.Sprint("holders, with a gap of ", gap), w.whole)
	}
}

func TestMembersWithDifferentLeasesFound(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.start(0)
	w.conf.Settings.Lease = 30 * second
	w.start(1)
	w.sleep(2500 * ms)
	w.start(2)
	w.within(10*second, "holders", w.whole)
}

func TestCoordinatorWithABadLinkServesThroughOtherVoters(t *testing.T) {
	w := newWorld(t, 1, 16).boot(16)
	h := w.where(isCoordinator)[0]
	for _, plain := range w.where(isPlain) {
		w.cuts[[2]string{h.name, plain.name}] = true
	}
	if views, lapses := w.changes(func() { w.sleep(9 * lease) }); views > 0 || lapses > 0 {
		t.Errorf("%d new views and %d lapsed leases, want none:\n%s", views, lapses, w.dump())
	}
	w.kill(w.pick(isFollower, 1)...)
	if views, lapses := w.changes(func() { w.within(4500*ms, "holders", w.whole) }); views != 1 || lapses > 0 {
		t.Errorf("a failover takes %d views and %d lapses", views, lapses)
	}
}

func TestFounderThatCannotWriteKeepsItsEpochSecret(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.conf.Durable = true
	founder := w.start(0)
	w.sleep(second)
	file := w.files[founder.name]
	founder.diskFull = true
	w.startAll(3)
	w.sleep(2 * lease)
	w.kill(founder)
	w.files[founder.name] = file
	w.start(0)
	w.within(2*lease, "holders", w.whole)
}

func TestBugIsNotBlamedOnARestoredFile(t *testing.T) {
	for _, bug := range []bool{false, true} {
		w := newWorld(t, 1, 3)
		w.conf.Durable = true
		w.kill(w.boot(3).hosts[0])
		h := w.start(0)
		h.withVoter(func(v *voter) {
			if bug {
				v.coordinator.run() // nil
			}
			silent.Panic("tocommit is out of range")
		})
		if notes, _ := h.Events(); len(notes) != 1 || notes[0].Restored == bug || !strings.Contains(notes[0].Err.(*Panic).Stack, t.Name()) {
			t.Errorf("bug %v: %+v", bug, notes)
		}
	}
}
