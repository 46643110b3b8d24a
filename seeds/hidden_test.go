package seeds

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func confirming(c *memberlist.Config) { c.ConfirmNewcomers = true }

func unreachable(c *memberlist.Config) {
	c.Transport = misadvertised{c.Transport.(*memberlisttest.Transport)}
}

func TestReadyWaitsForAConfirmedMember(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		list := w.start(1, confirming)
		list.Join(addresses(0, 1))
		w.expect(0, 1, list)
		w.expectReady(0, list, "not joined")
		w.expectReady(time.Second, list, "")
	})
}

func TestReadyRemembersAMemberThatWasGoneBeforeTheFirstProbe(t *testing.T) {
	inWorld(t, func(w *world) {
		seed, list := w.start(0), w.start(1, confirming)
		list.Join(addresses(0, 1))
		w.expect(time.Second, 2, list)
		seed.Shutdown()
		w.expect(2*time.Minute, 1, list)
		w.expectReady(0, list, "")
	})
}

func TestNodeWithAnUnconfirmedSeedIsNotTheFirst(t *testing.T) {
	inWorld(t, func(w *world) {
		seed := w.start(0, unreachable)
		list := w.start(1, confirming)
		w.follow(list, fixed(addresses(0, 2)...))
		w.expect(5*time.Minute, 1, list)
		w.expectReady(0, list, "not joined")
		seed.Shutdown()
		w.expectReady(3*time.Minute, list, "")
	})
}

func TestUnconfirmedNewcomerDoesNotDelayTheFirstNode(t *testing.T) {
	inWorld(t, func(w *world) {
		first := w.start(0, confirming)
		w.follow(first, fixed(addressOf(0), addressOf(9)))
		time.Sleep(55 * time.Second)
		w.start(1, unreachable).Join(addresses(0, 1))
		w.expectReady(10*time.Second, first, "")
	})
}

// settled returns a cluster that has run for a minute.
func (w *world) settled(size int) (lists []*memberlist.Memberlist) {
	for i := range size {
		lists = append(lists, w.start(i))
		lists[i].Join(addresses(0, 1))
	}
	w.expect(time.Minute, size, lists...)
	return lists
}

// setLoss sets the loss between lossy and all others, in both directions.
func (w *world) setLoss(lossy *memberlist.Memberlist, all []*memberlist.Memberlist, loss float64) {
	faults := memberlisttest.Faults{Latency: time.Millisecond, Loss: loss, StreamLoss: loss}
	for _, other := range all {
		if other != lossy {
			w.network.SetLink(lossy.LocalNode().Name, other.LocalNode().Name, faults)
			w.network.SetLink(other.LocalNode().Name, lossy.LocalNode().Name, faults)
		}
	}
}

func TestReadyFailsWhileTheNodeIsHiddenForLoss(t *testing.T) {
	inWorld(t, func(w *world) {
		lists := w.settled(5)
		w.setLoss(lists[0], lists, 0.6)
		isLoss := func(p memberlist.Problem) bool { return p.Code == "packet-loss" }
		for began := time.Now(); !slices.ContainsFunc(lists[0].Status().Problems(), isLoss); time.Sleep(time.Second) {
			if time.Since(began) > 5*time.Minute {
				w.t.Fatalf("status = %v, want the problem packet-loss within 5 minutes", lists[0].Status())
			}
		}
		w.expectReady(0, lists[0], "loses most")
		for _, list := range lists[1:] {
			w.expectReady(0, list, "")
		}
		w.setLoss(lists[0], lists, 0)
		w.expectReady(time.Minute, lists[0], "")
	})
}

func TestLossOnAllLinksLeavesAMemberReady(t *testing.T) {
	testkit.Long(t)
	isReady := func(list *memberlist.Memberlist) bool { return Ready(list) == nil }
	for _, size := range []int{2, 3, 5} {
		inWorld(t, func(w *world) {
			lists := w.settled(size)
			for _, list := range lists {
				w.setLoss(list, lists, 0.6)
			}
			for range 300 {
				time.Sleep(time.Second)
				if !slices.ContainsFunc(lists, isReady) {
					w.t.Fatalf("none of %d members is ready: %v", size, Ready(lists[0]))
				}
			}
		})
	}
}

func TestNodeThatIsCutOffStaysReady(t *testing.T) {
	inWorld(t, func(w *world) {
		lists := w.settled(3)
		w.network.Partition([]string{"n0"})
		for range 180 {
			w.expectReady(time.Second, lists[0], "")
		}
	})
}
