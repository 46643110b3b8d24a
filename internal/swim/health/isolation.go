package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// A node that receives nothing from any member is deaf. The others may be gone, or the
// fault may be its own: its process is blocked, or its network has failed. It cannot tell
// which, so for a while it decides nothing about single members. Then it believes that all
// are gone, and declares each one dead whose next probe fails.
//
//	last answer to a probe                                            the others are gone
//	├────────────── accuses nobody, declares nobody dead ──────────────┤
//	                           isolationRounds rounds of probes
//
// Only an answer to a probe starts that time anew. A stray packet does not, or the last
// member of a cluster might never notice that it is alone.

const (
	// isolationRounds is how many rounds of probes a deaf node waits before it believes that the
	// others are gone. A round has one ProbeInterval for each member.
	isolationRounds = 6

	// maxIsolationTimeout is the longest such wait.
	maxIsolationTimeout = 10 * time.Minute
)

// reception is what this node knows about its own reception.
type reception struct {
	lastReceived  time.Time // when the last message arrived, from any node
	lastAnswer    time.Time // when a member last answered a ping of this node; pauses not counted
	lastStream    time.Time // when it last did so over a stream
	isolatedSince time.Time // start of the first probe that found this node deaf, or zero
}

// Isolated reports whether a probe has found this node deaf, and no message has arrived since.
func (h *Health) Isolated() bool { return !h.isolatedSince.IsZero() }

// RecentlyIsolated reports whether this node is deaf, or its score is as high as two probes of a deaf node make it.
func (h *Health) RecentlyIsolated() bool {
	return h.Isolated() || h.score >= max(1, 2*h.p.IndirectChecks)
}

// LastMessageWasStreamAck reports whether the last message was an ack over a stream.
func (h *Health) LastMessageWasStreamAck() bool {
	return !h.lastStream.IsZero() && h.lastStream.Equal(h.lastReceived)
}

// IsolatedSince returns the start of the first probe that has found this node deaf, or zero.
func (h *Health) IsolatedSince() time.Time { return h.isolatedSince }

// Silence returns for how long no message has arrived, or zero before the first one.
func (h *Health) Silence(now time.Time) time.Duration {
	if h.lastReceived.IsZero() {
		return 0
	}
	return now.Sub(h.lastReceived)
}

// FailingFor returns for how long no probe has been answered, or zero if none has failed since.
func (h *Health) FailingFor(now time.Time) time.Duration {
	if h.outcomes.failed == 0 {
		return 0
	}
	return now.Sub(h.lastAnswer)
}

// Received notes that a message has arrived. If this node was deaf, lost says for how long.
func (h *Health) Received(now time.Time) (isolatedFor time.Duration, wasIsolated bool) {
	h.lastReceived = now
	wasIsolated = h.Isolated()
	if wasIsolated {
		isolatedFor = now.Sub(h.isolatedSince)
		h.isolatedSince = time.Time{}
	}
	return isolatedFor, wasIsolated
}

// Answered notes that a member has answered a probe. Silence counts from here.
func (h *Health) Answered(now time.Time) { h.lastAnswer = now }

// AnsweredOverStream notes that a member has answered a ping over a stream.
func (h *Health) AnsweredOverStream(now time.Time) { h.lastStream, h.lastAnswer = now, now }

// DetectIsolation follows the failure of a probe that began at sent, and has asked helpers. It reports whether this node is
// deaf: since then no node has sent anything, not even a nack. begins says that it was not deaf before.
func (h *Health) DetectIsolation(now, sent time.Time) (isolated, begins bool) {
	if !h.p.Has(swim.MechDeafness) || h.lastReceived.After(sent) {
		return false, false
	}
	if now.Sub(h.lastStream) <= h.shortestSuspicion() {
		return false, false // packets do not get through, but the others answer over streams
	}
	begins = !h.Isolated()
	if begins {
		h.isolatedSince = sent
	}
	return true, begins
}

func (h *Health) shortestSuspicion() time.Duration { return h.p.ShortestSuspicion(h.table.Len()) }

// WithinIsolationTimeout reports whether this node is deaf and still waits. Meanwhile it must not accuse others or
// declare them dead.
func (h *Health) WithinIsolationTimeout(now time.Time) bool {
	return h.Isolated() && now.Sub(h.lastAnswer) <= h.isolationTimeout()
}

// IsolationTimedOut reports whether this node has received nothing for so long that it believes all others gone.
func (h *Health) IsolationTimedOut(now time.Time) bool {
	return h.Isolated() && !h.WithinIsolationTimeout(now)
}

// ProbesKeepFailing reports whether no probe has been answered for so long that more pings would not help, and
// this node does not believe yet that the others are gone. Other messages may still arrive, so the node need not be deaf.
func (h *Health) ProbesKeepFailing(now time.Time) bool {
	if h.outcomes.failed == 0 || !h.p.Has(swim.MechDeafness) {
		return false
	}
	silent := now.Sub(h.lastAnswer)
	return PreemptiveRefuteTimeouts*h.shortestSuspicion() < silent && silent <= h.isolationTimeout()
}

// isolationTimeout returns how long a deaf node waits, from the last answer on, before it believes
// that the others are gone. In a cluster that is too small for confirmations, that is as
// long as a suspicion.
func (h *Health) isolationTimeout() time.Duration {
	shortest := h.shortestSuspicion()
	if !h.p.CanConfirm(h.table.Live()) {
		return shortest
	}
	return min(max(shortest, isolationRounds*time.Duration(h.table.Live())*h.p.ProbeInterval), maxIsolationTimeout)
}

// ProbeTime returns how long a probe may take. A deaf node has the worst health, but its probes must
// not outlast the time after which it believes that the others are gone.
func (h *Health) ProbeTime(now time.Time) time.Duration {
	d := h.Scale(h.p.ProbeInterval)
	if h.Isolated() {
		return min(d, max(0, h.isolationTimeout()-now.Sub(h.lastAnswer))+h.p.ProbeInterval)
	}
	return d
}

// PreemptiveRefuteDue reports whether this node is deaf, and should refute the accusations that it cannot hear. announced is when
// it last gossiped about itself. All members pass each refutation on, so there are only two
// in the time of the shortest suspicion, and one at the end.
func (h *Health) PreemptiveRefuteDue(now, announced time.Time) bool {
	if !h.Isolated() || !h.p.Has(swim.MechCallOut) || now.Sub(announced) < h.p.ProbeInterval {
		return false
	}
	shortest := h.shortestSuspicion()
	left := PreemptiveRefuteTimeouts*shortest - now.Sub(h.isolatedSince)
	if now.Sub(h.lastAnswer) > (PreemptiveRefuteTimeouts+1)*shortest {
		return false // a stray packet has made the deafness begin anew
	}
	return left >= 0 && (left <= h.p.ProbeInterval || now.Sub(announced) >= shortest/2)
}

// PreemptiveRefuteTimeouts is for how many shortest suspicion timeouts a deaf node calls out. A node that is
// deaf for longer is declared dead, like one that sends nothing.
const PreemptiveRefuteTimeouts = 2
