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
//	accused      !!!!!!       !       !      one in doubtPace intervals, for doubtFor
//
// A mass failure alone is no reason to doubt. When a fifth of a cluster crashes, four of
// five probes still succeed. In one half of a partition it is one of two.
const (
	// This node doubts after doubtFailures failed probes in a row, or after
	// doubtRefutations refuted accusations in a row, the last one within doubtWindow.
	doubtFailures    = 7
	doubtRefutations = 3
	doubtWindow      = time.Minute

	// In doubt it accuses one member in doubtPace probe intervals. After doubtFor it
	// accuses as usual, because the other members may really be gone.
	doubtPace = 8
	doubtFor  = time.Minute
)

// doubt counts the failed probes and the refuted accusations of this node.
type doubt struct {
	failed      int // probes that failed since the last one that was answered
	refutations int // accusations refuted since one of them ended with a death
	lastRefuted time.Time
	lastRefuter any       // only compared
	anyRefuted  time.Time // when a suspect last refuted the accusation of any member
	since       time.Time // when the doubt began, or zero
	lastAllowed time.Time // when this node last accused a member in spite of the doubt
}

// doubtful reports whether there is a reason to doubt.
func (d *doubt) doubtful(now time.Time) bool {
	oftenRefuted := d.refutations >= doubtRefutations && now.Sub(d.lastRefuted) < doubtWindow
	return d.failed >= doubtFailures || oftenRefuted
}

// ProbeFailed counts a probe without any answer, and ProbeAnswered one with an answer.
func (h *Health) ProbeFailed()   { h.doubt.failed++ }
func (h *Health) ProbeAnswered() { h.doubt.failed, h.pace.pauses = 0, 0 }

// Failures returns how many probes have failed since the last one that was answered.
func (h *Health) Failures() int { return h.doubt.failed }

// Doubts follows a failed probe, and reports whether this node is in doubt. begins says that it was not before.
func (h *Health) Doubts(now time.Time) (doubts, begins bool) {
	d := &h.doubt
	if !h.p.Has(swim.MechDoubt) || h.Isolated() {
		return false, false // a node that was deaf for isolationTimeout has waited long enough
	}
	if !d.doubtful(now) {
		d.since = time.Time{}
		return false, false
	}
	begins = d.since.IsZero()
	if begins {
		d.since = now
	}
	return true, begins
}

// AllowSuspicion reports whether this node may accuse a member in spite of its doubt, and counts that accusation.
func (h *Health) AllowSuspicion(now time.Time) bool {
	d := &h.doubt
	may := now.Sub(d.since) > doubtFor || now.Sub(d.lastAllowed) >= doubtPace*h.p.ProbeInterval
	if may {
		d.lastAllowed = now
	}
	return may
}

// ProvedRight notes that a member has died after this node's accusation.
func (h *Health) ProvedRight() { h.doubt.refutations, h.doubt.lastRefuter = 0, nil }

// ProvedWrong notes that a member has refuted this node's accusation.
func (h *Health) ProvedWrong(now time.Time, member any) {
	if d := &h.doubt; member != d.lastRefuter { // a member that refutes twice in a row is probably at fault itself
		d.refutations++
		d.lastRefuted, d.lastRefuter = now, member
	}
}

// Refuted notes that a suspect has refuted the accusation of any member.
func (h *Health) Refuted(now time.Time) { h.doubt.anyRefuted = now }

// Doubtful reports whether this node keeps accusations to itself.
func (h *Health) Doubtful(now time.Time) bool {
	if !h.p.Has(swim.MechDoubt) || !h.doubt.doubtful(now) {
		return false
	}
	return !h.doubt.since.IsZero() && now.Sub(h.doubt.since) <= doubtFor
}

// Unsettled reports whether a suspect has refuted in the last calmAfter intervals. Then a
// suspicion points to loss, not to a crash. Extra probes would fail too, and each failure would
// make all members start more of them.
func (h *Health) Unsettled(now time.Time) bool {
	return now.Sub(h.doubt.anyRefuted) < calmAfter*h.p.ProbeInterval
}

const calmAfter = 30
