package heal

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// All members ping the same lost member, and one that was frozen answers all of them at once. If
// each then started a push/pull, they would overload it. One push/pull is enough, because gossip
// informs the rest. So a node that gets an answer first waits for a random time (swim.Stagger).

// isLate reports whether an answer that arrives now is late for a request made at sent. The request
// was then probably queued at its target, along with those of other nodes.
func (h *Search) isLate(now, sent time.Time) bool { return now.Sub(sent) > h.p.ProbeTimeout/2 }

// Answered plans a push/pull with a member that was declared dead, but has answered a ping. sent is
// when the ping was sent.
func (h *Search) Answered(now, sent time.Time, name string) {
	switch l := h.named(name); {
	case l == nil:
	case l.alone: // Recognize needs a second attempt, and this node has already waited once
		l.dialAt = now
	case h.isLate(now, sent):
		h.planDial(now, l, h.others(), h.step())
	default:
		h.planDial(now, l, h.pingsInAStep(), h.step())
	}
}

// Announced plans a push/pull with a member that was declared dead, but has sent its own alive
// message. The delay is random, because all other members may have received that message too.
func (h *Search) Announced(now time.Time, name string) {
	if l := h.named(name); l != nil {
		h.planDial(now, l, h.others(), min(h.step(), maxAnnouncedStep))
	}
}

// maxAnnouncedStep keeps a long ProbeInterval from delaying the return of a restarted member at a
// node that the others' gossip has missed.
const maxAnnouncedStep = time.Second

func (h *Search) planDial(now time.Time, l *lost, nodes int, step time.Duration) {
	l.answered = true
	if l.dialAt.IsZero() {
		l.dialAt = now.Add(swim.Stagger(h.rng, nodes, 1, step))
	}
}

// others returns how many other members may want to reconnect to the same member at this moment.
func (h *Search) others() int { return h.table.Live() - 1 }

// step returns the time by which nodes stagger their reconnects to one member: enough for a
// push/pull and the gossip of its result.
func (h *Search) step() time.Duration { return h.firstDelay() / healFirst }

// pingsInAStep estimates how many pings one dead member gets from the whole cluster within
// h.step().
func (h *Search) pingsInAStep() int {
	_, recent := h.losses()
	lastDelay := max(h.interval/2, h.firstDelay())
	return int(time.Duration(h.table.Live()) * h.step() / lastDelay / time.Duration(max(1, len(recent))))
}

// nextAnswered returns the dead member that has answered and whose push/pull is due first, or nil.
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

// TryAnswered returns the due push/pulls with members that were declared dead but have answered.
func (h *Search) TryAnswered(now time.Time) (dials []swim.Dial) {
	for l := h.nextAnswered(); l != nil && !l.dialAt.After(now); l = h.nextAnswered() {
		l.dialAt = time.Time{}
		dials = append(dials, swim.Dial{Kind: swim.DialHeal, To: l.node.Endpoint(), Peek: true})
	}
	return dials
}

// PostponeSeed is called when a seed answers the attempt that started at began. It reports whether
// this node postpones the push/pull to another attempt, because a late answer suggests that the
// seed was frozen and now answers all nodes at once. The next attempt is never postponed, because
// the seed may just be behind a slow link.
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
