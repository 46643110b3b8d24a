//go:build !race

package sim

import (
	"cmp"
	"math"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The figures for 100,000 members come from cores that borrow their lists. These tests compare them with ordinary cores.

// Cores that borrow the lists of one SharedMembers behave exactly like cores that have one each.
func TestBorrowedListsChangeNothing(t *testing.T) {
	testkit.Long(t)
	const members, newMembers = 300, 3
	run := func(together bool) uint64 {
		c := New(Options{Nodes: members + newMembers, Seed: 3, Link: LocalLink, Warm: together, Shared: true, Borrowed: true, Absent: newMembers})
		if !together {
			var records []*swim.Record
			for _, n := range c.Nodes[:members] {
				c.start(n)
				n.Core.Reconciler().SetClusterID(c.options.Seed)
				records = append(records, n.Core.Member(n.Name).Record)
			}
			for _, n := range c.live() {
				n.Core.Borrow(epoch, core.NewSharedMembers(epoch, records))
				c.wake(n)
			}
		}
		c.options.Trace = new(Trace)
		spreadPushPulls(c)
		for i, n := range c.Nodes[members:] { // two at once, so that the cores take them in different orders
			c.After(time.Duration(3+i/2)*time.Second, func() {
				c.start(n)
				c.join(n, c.Nodes[i])
			})
		}
		for i, n := range c.Nodes[:100] {
			c.After(6*time.Second+time.Duration(i)*10*time.Millisecond, func() { c.updateMeta(n, 4) })
		}
		c.After(8*time.Second, func() { c.crash(c.Nodes[100]) })
		c.After(9*time.Second, func() { c.kill(c.Nodes[200]) })
		c.Run(25 * time.Second)
		(&scale{t: t}).check(c)
		for _, n := range c.live() {
			n.resume()
			if err, counts := n.Core.CheckAt(c.now(n)), n.Core.Counts(); err != nil || counts != [4]int{swim.Alive: members + newMembers - 2, swim.Dead: 2} {
				t.Fatalf("%s has %v members by state: %v", n, counts, err)
			}
		}
		return c.options.Trace.hash
	}
	if run(true) != run(false) {
		t.Error("the runs differ")
	}
}

// Cores with borrowed lists have the same order in their rings, and other random numbers than ordinary cores. That
// changes no time and no traffic by more than a tenth. -sim.members and -sim.scenarios choose another comparison.
// The default has more than 1,000 members, because the rules for large clusters begin there. It has no single update or join,
// because their times depend on chance by more than a tenth.
func TestBorrowedListsMeasureTheSame(t *testing.T) {
	testkit.Long(t)
	measure := func(borrowed bool) map[string]float64 {
		s := &scale{t: t, members: cmp.Or(*membersFlag, 1100), seed: 1, borrowed: borrowed, brief: true}
		figures := s.measure(cmp.Or(*scenariosFlag, "peace,silent,changes"))
		figures[idleStreams] += figures[idlePackets] // a small cluster has too few push/pulls to compare them alone
		delete(figures, idleCPU)
		return figures
	}
	ordinary, borrowed := measure(false), measure(true)
	for what, want := range ordinary {
		if got := borrowed[what]; !(math.Abs(got-want) <= want/10) {
			t.Errorf("%s: %.3g with borrowed lists, and %.3g without", what, got, want)
		}
	}
}
