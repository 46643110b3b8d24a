package detect

import (
	"fmt"
	"testing"
	"time"
)

// outcome is what most scenarios measure, in all their runs.
type outcome struct {
	took   times // until all views were true
	deaths int   // leave events about running members
	loads  loads
}

// countDeaths adds the false deaths from now on to r.
func (c *cluster) countDeaths(r *outcome) {
	c.watch(func(e event) {
		if !e.join && e.about.up {
			r.deaths++
		}
	})
}

// crashWindow is long enough for either library to find a crash, and for the gossip about it to end.
const crashWindow = 30 * time.Second

// TestCrash lets hosts fall silent at one moment, so that no wire ends.
func TestCrash(t *testing.T) {
	const ms = time.Millisecond
	n := sized(64, 128)
	sideBySide(t)
	for _, tt := range []struct {
		n, crashes, runs int
		median, most     time.Duration // the targets
		mostTolerant     time.Duration // with PauseTolerance; 0 leaves that out
	}{
		{8, 1, runs(5, 20), 5500 * ms, 8000 * ms, 0},
		{n, 1, runs(2, 5), 9400 * ms, 11000 * ms, 5500 * ms},
		{n, n / 5, runs(3, 3), 12500 * ms, 12500 * ms, 7000 * ms},
	} {
		play := func(c *cluster, r *outcome) {
			c.startAll()
			c.countDeaths(r)
			load, start := c.load(tt.n-tt.crashes), time.Now()
			for _, i := range c.rng.Perm(tt.n)[:tt.crashes] {
				c.crash(c.nodes[i])
			}
			r.took = append(r.took, c.untilAgreed(start, 3*time.Minute))
			time.Sleep(time.Until(start.Add(crashWindow)))
			r.loads = append(r.loads, load())
		}
		what := fmt.Sprintf("%d of %d hosts silent", tt.crashes, tt.n)
		us, them := both(t, options{nodes: tt.n}, tt.runs, play)
		row(t, what+": all know", us.took, them.took)
		compareTraffic(t, what, us.loads, them.loads)
		if *full && us.took.median() > tt.median || us.took.most() > tt.most || us.deaths > 0 {
			t.Errorf("%s: %d false positives; the targets are none, and %v (%v)", what, us.deaths, tt.median, tt.most)
		}
		// In a smaller cluster, more of each node's packets are about the crash. Random sequence numbers, which
		// nobody can forge, make an idle node send 1.21 times the bytes of v0.7.0.
		packets, bytes, l, theirs := sized(1.6, 1.15), sized(1.6, 1.25), us.loads.mean(), them.loads.mean()
		if tt.n == n && tt.crashes == 1 && (l.packets > packets*theirs.packets || l.bytes > bytes*theirs.bytes) {
			t.Errorf("%s: more than %v times the packets or %v times the bytes of v0.7.0", what, packets, bytes)
		}
		if tt.mostTolerant == 0 {
			continue
		}
		r := repeat(t, tolerant, options{nodes: tt.n}, tt.runs, play)
		row(t, what+": all know, with `PauseTolerance` 1.5 s", r.took, "")
		if *full && tt.crashes == 1 && r.took.median() > 3*time.Second || r.took.most() > tt.mostTolerant || r.deaths > 0 {
			t.Errorf("%s, with PauseTolerance: too slow, or %d false positives", what, r.deaths)
		}
	}
}
