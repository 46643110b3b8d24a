package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// A node that doubts its own judgement withholds most accusations. It doubts when
// its probes fail one after the other, whichever member it probes. An answered probe ends
// this doubt. It also doubts when the members that it accuses refute one after the other.
// The death of one of them ends this doubt. Other members' accusations count as always.
//
//	probes     ✓✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗…
//	accused      !!!!!!       !       !      one in rateLimitIntervals intervals, for maxDoubtfulTime
//
// A mass failure alone is no reason to doubt. When a fifth of a cluster crashes, four of
// five probes still succeed. In one half of a partition it is one of two.
const (
	// This node doubts after doubtfulAfterFailures failed probes in a row, or after
	// doubtfulAfterRefutations refuted accusations in a row, the last one within refutationWindow.
	doubtfulAfterFailures    = 7
	doubtfulAfterRefutations = 3
	refutationWindow         = time.Minute

	// In doubt it accuses one member in rateLimitIntervals probe intervals. After maxDoubtfulTime it
	// accuses as usual, because the other members may really be gone.
	rateLimitIntervals = 8
	maxDoubtfulTime    = time.Minute
)

// outcomes counts the failed probes and the refuted accusations of this node.
type outcomes struct {
	failed        int // probes that failed since the last one that was answered
	refutations   int // accusations refuted since one of them ended with a death
	lastRefuted   time.Time
	lastRefuter   any       // only compared
	anyRefuted    time.Time // when a suspect last refuted the accusation of any member
	doubtfulSince time.Time // when the doubt began, or zero
	lastAllowed   time.Time // when this node last accused a member in spite of the doubt
}

// thresholdReached reports whether there is a reason to doubt.
func (d *outcomes) thresholdReached(now time.Time) bool {
	oftenRefuted := d.refutations >= doubtfulAfterRefutations && now.Sub(d.lastRefuted) < refutationWindow
	return d.failed >= doubtfulAfterFailures || oftenRefuted
}

// ProbeFailed counts a probe without any answer, and ProbeAnswered one with an answer.
func (h *Health) ProbeFailed()   { h.outcomes.failed++ }
func (h *Health) ProbeAnswered() { h.outcomes.failed, h.overload.pauses = 0, 0 }

// Failures returns how many probes have failed since the last one that was answered.
func (h *Health) Failures() int { return h.outcomes.failed }

// UpdateDoubtful follows a failed probe, and reports whether this node is in doubt. begins says that it was not before.
func (h *Health) UpdateDoubtful(now time.Time) (doubtful, begins bool) {
	d := &h.outcomes
	if !h.p.Has(swim.MechDoubt) || h.Isolated() {
		return false, false // a node that was deaf for isolationTimeout has waited long enough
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

// AllowSuspicion reports whether this node may accuse a member in spite of its doubt, and counts that accusation.
func (h *Health) AllowSuspicion(now time.Time) bool {
	d := &h.outcomes
	may := now.Sub(d.doubtfulSince) > maxDoubtfulTime || now.Sub(d.lastAllowed) >= rateLimitIntervals*h.p.ProbeInterval
	if may {
		d.lastAllowed = now
	}
	return may
}

// OwnSuspicionUpheld notes that a member has died after this node's accusation.
func (h *Health) OwnSuspicionUpheld() { h.outcomes.refutations, h.outcomes.lastRefuter = 0, nil }

// OwnSuspicionRefuted notes that a member has refuted this node's accusation.
func (h *Health) OwnSuspicionRefuted(now time.Time, member any) {
	if d := &h.outcomes; member != d.lastRefuter { // a member that refutes twice in a row is probably at fault itself
		d.refutations++
		d.lastRefuted, d.lastRefuter = now, member
	}
}

// AnySuspicionRefuted notes that a suspect has refuted the accusation of any member.
func (h *Health) AnySuspicionRefuted(now time.Time) { h.outcomes.anyRefuted = now }

// Doubtful reports whether this node keeps accusations to itself.
func (h *Health) Doubtful(now time.Time) bool {
	if !h.p.Has(swim.MechDoubt) || !h.outcomes.thresholdReached(now) {
		return false
	}
	return !h.outcomes.doubtfulSince.IsZero() && now.Sub(h.outcomes.doubtfulSince) <= maxDoubtfulTime
}

// RecentRefutation reports whether a suspect has refuted in the last recentRefutationIntervals intervals. Then a
// suspicion points to loss, not to a crash. Extra probes would fail too, and each failure would
// make all members start more of them.
func (h *Health) RecentRefutation(now time.Time) bool {
	return now.Sub(h.outcomes.anyRefuted) < recentRefutationIntervals*h.p.ProbeInterval
}

const recentRefutationIntervals = 30
