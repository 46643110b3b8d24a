// Package health decides how far a node can trust what it observes. A probe that fails may be the prober's fault,
// and these are the signs of that:
//
//	score   rises when something goes wrong that may be this node's fault (health.go)
//	deaf    no message arrives from any node (deaf.go)
//	doubt   all probes fail, or all accusations prove wrong (doubt.go)
//	lag     acks come late, or the process has paused (pace.go)
//
// The core reports what happens, and asks before it accuses a member or declares it dead.
package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Health is what one node knows about its own condition.
type Health struct {
	streaks streaks

	p     *swim.Params
	table *table.Summary
	score int // 0 is healthy; below Params.AwarenessMax
	hearing
	doubt doubt
	pace  pace
}

// New returns the health of a node that has observed nothing yet.
func New(p *swim.Params, members *table.Summary) Health { return Health{p: p, table: members} }

// Score returns this node's local health (Lifeguard, section IV-A: LHA-Probe). 0 is healthy. The score
// rises when something goes wrong that may be this node's fault. A higher score gives
// other members more time to answer.
func (h *Health) Score() int { return h.score }

// Adjust adds delta to the score, which stays below Params.AwarenessMax, and reports whether the score has changed.
func (h *Health) Adjust(delta int) (changed bool) {
	before := h.score
	if h.p.Has(swim.MechAwareness) {
		h.score = min(max(h.score+delta, 0), max(h.p.AwarenessMax-1, 0))
	}
	if delta < 0 && h.score == 0 {
		h.pace.paused = false
	}
	return h.score != before
}

// Scale multiplies d by score+1.
func (h *Health) Scale(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// Check adds the invariants that do not hold.
func (h *Health) Check(broken *swim.Violations) {
	if h.score < 0 || h.score >= max(1, h.p.AwarenessMax) {
		broken.Add("health score %d", h.score)
	}
}
