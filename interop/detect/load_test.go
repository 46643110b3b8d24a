package detect

import (
	"fmt"
	"time"
)

// mostPackets is how many packets this library may send for each of the incumbent's (X49).
const mostPackets = 1.5

// noise is added to that in the ordinary run, which compares single short runs.
const noise = 0.1

// costHead is the head of the column that table.cost fills.
const costHead = "packets, bytes/node·s (to the incumbent's)"

// measure counts what the cluster sends from now on, for the next call of table.cost. The
// window is fixed, because a system that takes longer would otherwise add idle time to its
// average. The caller must call wait before the cluster ends.
func (tb *table) measure(c *cluster, window time.Duration) (wait func()) {
	load, done := c.load(len(c.nodes)), make(chan struct{})
	time.AfterFunc(window, func() {
		tb.mu.Lock()
		defer tb.mu.Unlock()
		tb.loads = append(tb.loads, load())
		close(done)
	})
	return func() { <-done }
}

// measured returns the mean of the runs that were measured since its last call.
func (tb *table) measured() load {
	l := meanLoad(tb.loads)
	tb.loads = nil
	return l
}

// cost returns the cell for what sys has sent in a scenario. It fails the test if this library
// has sent too many packets. The incumbent must come first.
func (tb *table) cost(scenario string, sys *system, l load) string {
	tb.t.Helper()
	cell := fmt.Sprintf("%.2f, %.0f", l.packets, l.bytes)
	reference, ok := tb.reference[scenario]
	if sys == incumbent {
		tb.reference[scenario] = l
	}
	if sys == incumbent || !ok {
		return cell
	}
	most := mostPackets
	if !*full {
		most += noise
	}
	if sys == current && l.packets > most*reference.packets {
		tb.t.Errorf("%s: %.2f packets, more than %.1f times the incumbent's %.2f", scenario, l.packets, most, reference.packets)
	}
	return fmt.Sprintf("%s (%s, %s)", cell, ratio(l.packets, reference.packets), ratio(l.bytes, reference.bytes))
}
