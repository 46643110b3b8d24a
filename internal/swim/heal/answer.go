package heal

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// All members look for the same lost member, and one that was frozen answers all of them at once. But one push/pull
// brings it back, and gossip tells the rest. So a node that has an answer waits for its turn: see swim.Stagger.

// isLate reports whether a request that was sent at that time has waited at its target, and so those of other nodes too.
func (h *Search) isLate(now, sent time.Time) bool { return now.Sub(sent) > h.p.ProbeTimeout/2 }

// Answered plans a push/pull with a lost member, which has answered the ping that was sent at that time.
func (h *Search) Answered(now, sent time.Time, name string) {
	switch l := h.named(name); {
	case l == nil:
	case l.alone: // this node has had its turn, and needs a second attempt: see Recognize
		l.dialAt = now
	case h.isLate(now, sent):
		h.planDial(now, l, h.others())
	default:
		h.planDial(now, l, h.pingsInAStep())
	}
}

// Announced is Answered for a lost member that has sent its own record, as it may have to all members.
func (h *Search) Announced(now time.Time, name string) {
	if l := h.named(name); l != nil {
		h.planDial(now, l, h.others())
	}
}

func (h *Search) planDial(now time.Time, l *lost, nodes int) {
	l.answered = true
	if l.dialAt.IsZero() {
		l.dialAt = now.Add(swim.Stagger(h.rng, nodes, 1, h.step()))
	}
}

// others counts the members that may have the same answer as this node.
func (h *Search) others() int { return h.table.Live() - 1 }

// step is enough time for a push/pull, and for the gossip of its result.
func (h *Search) step() time.Duration { return h.firstDelay() / healFirst }

// pingsInAStep estimates how many pings all nodes together send to one lost member in a step.
func (h *Search) pingsInAStep() int {
	_, recent := h.losses()
	lastDelay := max(h.interval/2, h.firstDelay())
	return int(time.Duration(h.table.Live()) * h.step() / lastDelay / time.Duration(max(1, len(recent))))
}

// nextAnswered returns the lost member whose push/pull is due first, or nil.
func (h *Search) nextAnswered() (next *lost) {
	if h.leaving {
		return nil
	}
	for i := range h.lost {
		if l := &h.lost[i]; !l.dialAt.IsZero() && (next == nil || l.dialAt.Before(next.dialAt)) {
			next = l
		}
	}
	return next
}

// TryAnswered returns the push/pulls with lost members that are due.
func (h *Search) TryAnswered(now time.Time) (dials []swim.Dial) {
	for l := h.nextAnswered(); l != nil && !l.dialAt.After(now); l = h.nextAnswered() {
		l.dialAt = time.Time{}
		dials = append(dials, swim.Dial{Kind: swim.DialHeal, To: l.node.Endpoint(), Peek: true})
	}
	return dials
}

// PostponeSeed follows the answer of a seed to the attempt that began at that time. It reports whether this node leaves
// the push/pull to its next attempt. That one does not wait again, because the seed may be behind a slow link.
//
// A seed with a round trip of over 0.1 s looks like one that was frozen, so it can be found some
// seconds later than a near one.
func (h *Search) PostponeSeed(now, began time.Time, arg string) bool {
	s := h.seedOf(arg)
	if s == nil || s.postponed || !h.isLate(now, began) {
		return false
	}
	wait := swim.Stagger(h.rng, h.others(), 1, h.step())
	if wait > 0 {
		s.due = now.Add(wait)
	}
	return wait > 0
}
