//go:build !race

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// TestDetectLifeguardGrid and TestDetectFrozenHundredth must pass in full before a change makes
// suspicions shorter: see "Before failure detection becomes faster" in doc.go.

func TestDetectLifeguardGrid(t *testing.T) {
	testkit.Long(t)
	g, sizes := halfGrid, []int{128, 1000}
	if !*detectFlag {
		g.c, g.lasts, sizes = []int{16}, time.Minute, sizes[:1]
	}
	ours := variants[len(variants)-1]
	for _, n := range sizes {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			g.nodes, g.deaths = n, 0
			if total := g.run(t, ours).total; total.positives > 0 {
				t.Errorf("%d false deaths, %d of them at healthy members", total.positives, total.healthy)
			}
		})
	}
}

// In each minute one member in a hundred freezes for 7 s: all at the same moment, or each at a
// moment of its own.
func TestDetectFrozenHundredth(t *testing.T) {
	testkit.Long(t)
	freeze := func(t *testing.T, n int, within time.Duration) {
		c := warmCluster(n, 0, fixedLink, nil)
		left := c.countLeaves()
		frozen := c.randomNodes(n / 100)
		for minute := range fewOrFull(1, 10) {
			for _, node := range frozen {
				at := c.Net.Now() + time.Duration(c.rng.Int64N(int64(within)))
				c.Schedule(Fault{At: at, Verb: "pause", Word: "stopped", Nodes: []int{node.i}, Lasts: 7 * time.Second})
			}
			c.Run(time.Minute)
			t.Logf("%d members, minute %d: %d reported as gone", n, minute+1, len(left))
		}
		if len(left) > 0 {
			t.Errorf("reported as gone: %v", left)
		}
	}
	t.Run("together", func(t *testing.T) { freeze(t, fewOrFull(300, 10_000), time.Millisecond) })
	t.Run("apart", func(t *testing.T) { freeze(t, fewOrFull(300, 1000), 50*time.Second) })
}

// While more than one member in a hundred is suspect, suspicions last as long as SWIM says.
func TestManySuspectsLiftTheCap(t *testing.T) {
	testkit.Long(t)
	for silent, capped := range map[int]bool{3: true, 4: false} {
		c := warmCluster(300, 0, fixedLink, nil)
		_, uncapped, _ := c.Nodes[0].Params.SuspicionTimes(300)
		left := c.countLeaves()
		for _, n := range c.randomNodes(silent) {
			c.crash(n)
		}
		c.Run(uncapped)
		if (len(left) > 0) != capped {
			t.Errorf("%d of 300 hosts are silent: %d are dead after %v", silent, len(left), uncapped)
		}
	}
}

// One node has missed a refutation, and will miss the answers to its final probe too.
func TestReminderBringsAMissedRefutation(t *testing.T) {
	testkit.Long(t)
	deaths := func(off ...string) (n int) {
		for seed := range uint64(4) {
			c := warmCluster(200, seed, fixedLink, func(p *swim.Params) {
				*p = p.Without(off...)
				p.PushPullInterval, p.GossipNodes = 0, 14 // one round has all copies of the refutation
			})
			left := c.countLeaves()
			holder, suspect := c.Nodes[0], c.Nodes[3+seed]
			for i := range c.Nodes {
				c.Net.Cut(i, holder.i)
			}
			c.accuse(holder, suspect, 1, "n2", false)
			c.Run(250 * time.Millisecond)
			c.Net.Heal()
			_, _, longest := holder.Params.SuspicionTimes(200)
			c.Run(longest - time.Second)
			c.Net.Cut(suspect.i, holder.i)
			c.Run(2 * time.Second)
			n += left[suspect.Name]
		}
		return n
	}
	if with, without := deaths(), deaths("reminders"); with > 0 || without == 0 {
		t.Errorf("%d false deaths with reminders, %d without", with, without)
	}
}
