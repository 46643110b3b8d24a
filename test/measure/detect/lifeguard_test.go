package detect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

// TestLifeguardInterval is one cell of the interval experiment in section V of the Lifeguard paper. Some members
// neither send nor receive for a time, then work for a moment, and so on. Their packets wait meanwhile.
func TestLifeguardInterval(t *testing.T) {
	const blocked = 16384 * time.Millisecond
	n, overloaded := sized(48, 128), sized(6, 16)
	works, lasts := sized(256*time.Millisecond, 4096*time.Millisecond), sized(time.Minute, 2*time.Minute)
	type result struct {
		deaths    []int // of healthy members, in each run
		all       int   // their sum
		atHealthy int   // how many of these deaths healthy members have reported
		loads     loads
	}
	play := func(c *cluster, r *result) {
		c.startAll()
		sick := map[*node]bool{}
		for _, k := range c.rng.Perm(n)[:overloaded] {
			sick[c.nodes[k]] = true
		}
		before := r.all
		c.watch(func(e event) {
			if !e.join && !sick[e.about] {
				r.all++
				if !sick[e.at] {
					r.atHealthy++
				}
			}
		})
		load := c.load(n)
		for start := time.Now(); time.Since(start) < lasts; time.Sleep(works) {
			for s := range sick {
				c.network.Pause(s.name)
			}
			time.Sleep(blocked)
			for s := range sick {
				c.network.Resume(s.name)
			}
		}
		time.Sleep(20 * time.Second) // verdicts of blocked members spread only now
		c.watch(nil)
		r.deaths, r.loads = append(r.deaths, r.all-before), append(r.loads, load())
	}
	cell := func(r result) string {
		slices.Sort(r.deaths)
		return fmt.Sprintf("%d (%d)", r.deaths[len(r.deaths)/2], slices.Max(r.deaths))
	}
	what := fmt.Sprintf("%d of %d overloaded", overloaded, n)
	us, them := both(t, options{nodes: n}, runs(1, 3), play)
	quick := repeat(t, tolerant, options{nodes: n}, 1, play)
	sideBySide(t)
	row(t, what+": false positives", cell(us), cell(them))
	row(t, what+": false positives, with `PauseTolerance` 1.5 s", quick.all, "")
	compareTraffic(t, what, us.loads, them.loads)
	target.AtMost(t, what+", false positives in all runs", them.all/15, us.all)
	target.AtMost(t, what+", false positives at healthy members", 0, us.atHealthy)
	what += ", with `PauseTolerance`"
	theirRuns := len(them.deaths)
	target.AtMost(t, what+", false positives", them.all/theirRuns, quick.all)
	target.AtMost(t, what+", false positives at healthy members", them.atHealthy/theirRuns, quick.atHealthy)
}
