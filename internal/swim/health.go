package swim

import "time"

// awareness is this node's local health (Lifeguard, section IV-A: LHA-Probe). The score
// rises when something goes wrong that may be this node's fault. A higher score gives
// other members more time to answer.
type awareness struct {
	score int // 0 is healthy; at most max-1
	max   int
}

// apply adds delta to the score, within its range, and reports whether the score changed.
func (a *awareness) apply(delta int) (changed bool) {
	before := a.score
	a.score = min(max(a.score+delta, 0), max(a.max-1, 0))
	return a.score != before
}

// scale multiplies d by score+1.
func (a awareness) scale(d time.Duration) time.Duration {
	return d * time.Duration(a.score+1)
}
