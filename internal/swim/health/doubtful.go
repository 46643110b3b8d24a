package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// A node with a bad network that still receives some messages would suspect one healthy member
// after another. To prevent that, it becomes Doubtful (degraded local health): it distrusts its own
// probes, and rate-limits its suspect messages. There are two causes: consecutive probes fail,
// whatever their target (an ack clears this), or consecutive suspects of this node refute (the
// death of one clears this). Suspect messages from other members are handled as usual.
//
//	probes       ✓✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗…
//	suspicions     !!!!!!       !       !      one per rateLimitIntervals, for maxDoubtfulTime
//
// A mass failure alone does not make a node Doubtful. When a fifth of a cluster crashes, four of
// five probes still succeed, and in one half of a partition one of two does.
const (
	// A node becomes doubtful after doubtfulAfterFailures of them fail in a row. It also does after
	// doubtfulAfterRefutations members in a row refute its suspicions, the last within
	// refutationWindow.
	doubtfulAfterFailures    = 7
	doubtfulAfterRefutations = 3
	refutationWindow         = time.Minute

	// A doubtful node suspects only one member per rateLimitIntervals probe intervals. That ends
	// after maxDoubtfulTime, because the other members may really be gone.
	rateLimitIntervals = 8
	maxDoubtfulTime    = time.Minute
)

// outcomes tracks failed probes and refuted suspicions, to decide whether this node should become
// doubtful.
type outcomes struct {
	failed        int // probes that have failed since the last ack
	refutations   int // this node's suspicions that were refuted in a row
	lastRefuted   time.Time
	lastRefuter   any       // the member that refuted last; used only for equality
	anyRefuted    time.Time // when a suspicion was last refuted, no matter who had raised it
	doubtfulSince time.Time // since when this node is doubtful, or zero
	lastAllowed   time.Time // when AllowSuspicion last returned true
}

// thresholdReached reports whether enough probes have failed, or enough suspicions were refuted,
// for this node to become doubtful.
func (d *outcomes) thresholdReached(now time.Time) bool {
	oftenRefuted := d.refutations >= doubtfulAfterRefutations && now.Sub(d.lastRefuted) < refutationWindow
	return d.failed >= doubtfulAfterFailures || oftenRefuted
}

// ProbeFailed counts a probe without any ack. ProbeAnswered resets that count, and the count of
// process pauses.
func (h *Health) ProbeFailed()   { h.outcomes.failed++ }
func (h *Health) ProbeAnswered() { h.outcomes.failed, h.overload.pauses = 0, 0 }

// Failures returns how many probes have failed since the last ack.
func (h *Health) Failures() int { return h.outcomes.failed }

// UpdateDoubtful is called after a failed probe. It reports whether this node is doubtful. If so,
// the caller must ask AllowSuspicion before it suspects the target. begins is true if it has just
// become so.
func (h *Health) UpdateDoubtful(now time.Time) (doubtful, begins bool) {
	d := &h.outcomes
	if !h.p.Has(swim.MechDoubtful) || h.Isolated() {
		return false, false // the isolation timeout already delays suspicions long enough
	}
	if !d.thresholdReached(now) {
		d.doubtfulSince = time.Time{}
		return false, false
	}
	begins = d.doubtfulSince.IsZero()
	if begins {
		d.doubtfulSince = now
	}
	return true, begins
}

// AllowSuspicion reports whether a doubtful node may send a suspect message now. If so, it counts
// the message against the rate limit.
func (h *Health) AllowSuspicion(now time.Time) bool {
	d := &h.outcomes
	may := now.Sub(d.doubtfulSince) > maxDoubtfulTime || now.Sub(d.lastAllowed) >= rateLimitIntervals*h.p.ProbeInterval
	if may {
		d.lastAllowed = now
	}
	return may
}

// OwnSuspicionUpheld records the death of a member that this node was the first to suspect.
func (h *Health) OwnSuspicionUpheld() { h.outcomes.refutations, h.outcomes.lastRefuter = 0, nil }

// OwnSuspicionRefuted records a refutation by a member that this node was the first to suspect.
func (h *Health) OwnSuspicionRefuted(now time.Time, member any) {
	// Count a member only once in a row: if it refutes twice, it is probably at fault itself.
	if d := &h.outcomes; member != d.lastRefuter {
		d.refutations++
		d.lastRefuted, d.lastRefuter = now, member
	}
}

// AnySuspicionRefuted records that a suspect has refuted, whichever member had suspected it.
func (h *Health) AnySuspicionRefuted(now time.Time) { h.outcomes.anyRefuted = now }

// Doubtful reports whether this node is doubtful, and so rate-limits its suspect messages.
func (h *Health) Doubtful(now time.Time) bool {
	if !h.p.Has(swim.MechDoubtful) || !h.outcomes.thresholdReached(now) {
		return false
	}
	return !h.outcomes.doubtfulSince.IsZero() && now.Sub(h.outcomes.doubtfulSince) <= maxDoubtfulTime
}

// RecentRefutation reports whether any suspect has refuted in the last 30 probe intervals. A new
// suspicion then points to packet loss, not to a crash. Extra probes would fail too, and each
// failure would make all members start more of them.
func (h *Health) RecentRefutation(now time.Time) bool {
	return now.Sub(h.outcomes.anyRefuted) < recentRefutationIntervals*h.p.ProbeInterval
}

const recentRefutationIntervals = 30
