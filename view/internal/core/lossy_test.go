package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// grayFailure is one member that loses packets.
type grayFailure struct {
	name    string
	in, out float64
	hidden  bool // by memberlist on the other members
}

func (g grayFailure) loss(from, to string) float64 {
	switch g.name {
	case from:
		return g.out
	case to:
		return g.in
	}
	return 0
}

func (g grayFailure) hides(name string, on *host) bool {
	return g.hidden && name == g.name && on.name != name
}

func (g grayFailure) listed(on *host, names []string) []string {
	if !g.hidden {
		return names
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return g.hides(name, on) })
}

// losePackets begins a gray failure, which memberlist notices after a while.
func (w *world) losePackets(h *host, in, out float64, noticed time.Duration) {
	w.gray = grayFailure{name: h.name, in: in, out: out}
	w.after(noticed, func() {
		w.gray.hidden = w.gray.name == h.name
		w.lookAround(0)
	})
}

func wasExpelled(h *host) bool { return h.member.expelledAt > 0 }

func TestLossyCoordinatorCostsNoOtherMemberItsLease(t *testing.T) {
	for _, loss := range []struct{ in, out float64 }{{0.65, 0.65}, {0.8, 0}, {0, 0.8}, {0.9, 0}, {0, 0.9}} {
		for seed := range testkit.Sample(t, size(15, 1000), 2) {
			n := []int{3, 8, 16}[seed%3]
			w := newWorld(t, seed, n).boot(n)
			sick := w.where(isCoordinator)[0]
			rest := without(w.hosts, sick)
			w.losePackets(sick, loss.in, loss.out, 10*second)
			if w.until(14*second, func() bool { return count(rest, isLeased) < len(rest) }) || !holding(rest) {
				t.Fatalf("loss %v, seed %d\n%s", loss, seed, w.dump())
			}
		}
	}
}

func TestCoordinatorThatIsLossyFromTheStartExpelsNobody(t *testing.T) {
	for seed := range testkit.Sample(t, size(20, 200), 2) {
		w := newWorld(t, seed, 32).boot(32)
		w.kill(w.where(isCoordinator)...)
		w.within(second, "a successor", func() bool { return agree(w.hosts) })
		sick := w.where(isCoordinator)[0]
		rest := without(w.hosts, sick)
		w.losePackets(sick, 0.65, 0.65, 10*second)
		w.sleep(15 * second)
		if slices.ContainsFunc(rest, wasExpelled) || !holding(rest) {
			t.Fatalf("seed %d\n%s", seed, w.dump())
		}
	}
}

func TestLossEverywhereCausesFewElections(t *testing.T) {
	seeds(t, "", 20, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 8).boot(8)
		w.loss = 0.4
		w.sleep(40 * lease)
		if w.notes[Elected] > 15 {
			t.Errorf("%d elections", w.notes[Elected])
		}
	})
}

func TestHandOverSurvivesLoss(t *testing.T) {
	for seed := range 10 {
		w := newWorld(t, seed, 3).boot(3)
		old := w.where(isCoordinator)[0]
		w.loss = 0.4
		w.step(old, func() { old.voter.coordinator.handOver() })
		w.within(20*ms, fmt.Sprint("a successor with seed ", seed), func() bool { return slices.ContainsFunc(without(w.hosts, old), isCoordinator) })
	}
}

func TestLargeEntriesAreSentOnce(t *testing.T) {
	if n := new(voter).copies(pb.MsgApp, 1000); n != 1 {
		t.Errorf("%d copies", n)
	}
}

func TestFailedVotersDoNotCountAsLoss(t *testing.T) {
	for _, n := range []int{3, 5} {
		seeds(t, fmt.Sprint(n), 20, func(t *testing.T, seed int) {
			w := newWorld(t, seed, n).boot(n)
			w.loss = 0.05
			w.silence(w.pick(isFollower, n/2)...)
			w.within(4500*ms, "holders", w.whole)
			if w.notes[Elected] != 1 {
				t.Errorf("%d elections", w.notes[Elected])
			}
		})
	}
}

func TestCoordinatorThatTheMajorityNeedsDoesNotHandOver(t *testing.T) {
	for name, fail := range map[string]func(*world, *host){
		"killed": func(w *world, h *host) { w.kill(h) },
		"mute": func(w *world, h *host) {
			w.cuts[[2]string{h.name, ""}] = true
			w.sleep(lease)
		},
	} {
		w := newWorld(t, 1, 3).boot(3)
		v, followers := w.where(isCoordinator)[0].voter, w.where(isFollower)
		fail(w, followers[0])
		w.losePackets(followers[1], 0.8, 0, time.Minute)
		w.tamper = func(*host) {
			if v.raft.BasicStatus().LeadTransferee != 0 {
				t.Fatalf("%s: it hands over to the lossy voter", name)
			}
		}
		w.sleep(lease)
	}
}

func TestLossyCoordinatorStillExpelsASilentMember(t *testing.T) {
	w := newWorld(t, 1, 8).boot(8)
	h, mute := w.where(isCoordinator)[0], w.where(isPlain)[0]
	w.tamper = func(*host) { h.voter.coordinator.heartbeats.lossyAt = h.now }
	w.cuts[[2]string{mute.name, ""}] = true
	w.within(2*lease+second, "a view without it", func() bool { return agree(without(w.hosts, mute)) })
}

func TestHiddenVoterPassesOnWhatOnlyItHas(t *testing.T) {
	seeds(t, "", 20, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 3).boot(3)
		first, sick, well := w.where(isCoordinator)[0], w.where(isFollower)[0], w.where(isFollower)[1]
		w.cuts[[2]string{first.name, well.name}] = true
		w.losePackets(sick, 0, 0.5, 0)
		w.within(2*lease, "a view that one voter lacks", func() bool { return sick.voter.state().Rev > well.voter.state().Rev })
		w.kill(first)
		rev := sick.voter.state().Rev
		w.within(10*lease, "that view on the other voter", func() bool { return well.voter.state().Rev >= rev })
		w.gray.out = 0 // memberlist hides it for a while longer
		w.within(4*lease, "a holder", func() bool { return isCoordinator(well) && holding([]*host{well}) })
	})
}

func TestHiddenVoterIsNotElected(t *testing.T) {
	for i := range 4 {
		w := newWorld(t, 1, 5).boot(5)
		sick := w.where(isFollower)[i]
		w.silence(w.where(isCoordinator)...)
		w.losePackets(sick, 0, 0, 0)
		if w.until(2*lease, func() bool { return isCoordinator(sick) }) {
			t.Errorf("the hidden voter became the coordinator:\n%s", w.dump())
		} else if !holding(without(w.hosts, sick)) {
			t.Errorf("the other members have no settled view with all leases:\n%s", w.dump())
		}
	}
}
