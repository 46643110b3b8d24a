package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// This file handles local isolation: it keeps a node whose own network has failed from declaring
// the whole cluster dead.
//
// When one member crashes, the prober still receives messages: the peers that it asks for indirect
// pings answer with nacks. If a probe fails and nothing at all has arrived since it started, the
// node is isolated. Either all others are gone, or the fault is local: the process is blocked, or
// its network has failed. The node cannot tell which, and a failed probe says nothing about its
// target. So while WithinIsolationTimeout is true, package core suspects nobody after a failed
// probe, and lets no suspicion or crash check end in a death. Any message ends the isolation.
//
// The wait has a limit, because the others may really be gone. After the isolation timeout, the
// node suspects each member whose next probe fails, and counts that suspicion from the start of the
// isolation. So the member is soon declared dead.
//
//	last ack                                          the others are assumed gone
//	├────────────── suspects nobody, declares nobody dead ──────────────┤
//	                    isolationRounds rounds of probes
//
// Only an ack to a probe or to a TCP ping restarts the timeout. If any stray packet did, the last
// member of a cluster might never notice that it is alone.

const (
	// A node that receives nothing waits before it declares the others dead. isolationRounds is
	// that wait, in ProbeIntervals per alive or suspect member.
	isolationRounds = 6

	// maxIsolationTimeout is the longest that a node which receives nothing waits before it
	// declares the others dead.
	maxIsolationTimeout = 10 * time.Minute
)

// reception records when this node last received something, to detect isolation.
type reception struct {
	lastReceived  time.Time // the last message from any node
	lastAnswer    time.Time // the last ack to this node's pings, moved forward by process pauses
	lastStream    time.Time // the last ack over TCP
	isolatedSince time.Time // start of the first probe that detected the isolation, or zero
}

// Isolated reports whether a probe has failed without any message arriving meanwhile, and no
// message has arrived since.
func (h *Health) Isolated() bool { return !h.isolatedSince.IsZero() }

// RecentlyIsolated reports whether this node is isolated, or probably just was. The sign of the
// latter is a high health score: at least what two probes without any ack or nack add.
func (h *Health) RecentlyIsolated() bool {
	return h.Isolated() || h.score >= max(1, 2*h.p.IndirectChecks)
}

// LastMessageWasStreamAck reports whether the last message received was an ack over TCP, which
// suggests that UDP is blocked.
func (h *Health) LastMessageWasStreamAck() bool {
	return !h.lastStream.IsZero() && h.lastStream.Equal(h.lastReceived)
}

// IsolatedSince returns since when this node has been isolated, or zero. That is the start of the
// first probe during which nothing arrived.
func (h *Health) IsolatedSince() time.Time { return h.isolatedSince }

// Silence returns the time since the last message arrived, or zero before the first message.
func (h *Health) Silence(now time.Time) time.Duration {
	if h.lastReceived.IsZero() {
		return 0
	}
	return now.Sub(h.lastReceived)
}

// FailingFor returns the time since the last ack, or zero if no probe has failed since that ack.
func (h *Health) FailingFor(now time.Time) time.Duration {
	if h.outcomes.failed == 0 {
		return 0
	}
	return now.Sub(h.lastAnswer)
}

// Received records the arrival of any message, which shows that this node is not isolated. If it
// was until now, Received returns for how long.
func (h *Health) Received(now time.Time) (isolatedFor time.Duration, wasIsolated bool) {
	h.lastReceived = now
	wasIsolated = h.Isolated()
	if wasIsolated {
		isolatedFor = now.Sub(h.isolatedSince)
		h.isolatedSince = time.Time{}
	}
	return isolatedFor, wasIsolated
}

// Answered records an ack to a probe. The wait before a cut-off node declares the others dead
// counts from the last such ack.
func (h *Health) Answered(now time.Time) { h.lastAnswer = now }

// AnsweredOverStream is like Answered, for an ack to a TCP ping.
func (h *Health) AnsweredOverStream(now time.Time) { h.lastStream, h.lastAnswer = now, now }

// DetectIsolation is called when a probe that started at sent has failed despite indirect pings. It
// reports whether this node is isolated: no message has arrived since sent, not even a nack. begins
// is true if the node was not isolated before.
func (h *Health) DetectIsolation(now, sent time.Time) (isolated, begins bool) {
	if !h.p.Has(swim.MechIsolation) || h.lastReceived.After(sent) {
		return false, false
	}
	if now.Sub(h.lastStream) <= h.shortestSuspicion() {
		return false, false // UDP does not get through, but members still answer over TCP
	}
	begins = !h.Isolated()
	if begins {
		h.isolatedSince = sent
	}
	return true, begins
}

func (h *Health) shortestSuspicion() time.Duration { return h.p.ShortestSuspicion(h.table.Len()) }

// WithinIsolationTimeout reports whether this node receives nothing, and still assumes that its own
// network is at fault. Meanwhile it must not suspect members or declare them dead.
func (h *Health) WithinIsolationTimeout(now time.Time) bool {
	return h.Isolated() && now.Sub(h.lastAnswer) <= h.isolationTimeout()
}

// IsolationTimedOut reports whether this node has received nothing for so long that it assumes all
// other members are gone.
func (h *Health) IsolationTimedOut(now time.Time) bool {
	return h.Isolated() && !h.WithinIsolationTimeout(now)
}

// ProbesKeepFailing reports whether probes have gone without an ack for so long that more pings
// would not help. That is from twice the minimum suspicion timeout until isolationTimeout. Other
// messages may still be arriving.
func (h *Health) ProbesKeepFailing(now time.Time) bool {
	if h.outcomes.failed == 0 || !h.p.Has(swim.MechIsolation) {
		return false
	}
	silent := now.Sub(h.lastAnswer)
	return PreemptiveRefuteTimeouts*h.shortestSuspicion() < silent && silent <= h.isolationTimeout()
}

// isolationTimeout returns how long after the last ack a node that receives nothing assumes that
// the others are gone. If the cluster is too small to confirm suspicions, it equals the suspicion
// timeout.
func (h *Health) isolationTimeout() time.Duration {
	shortest := h.shortestSuspicion()
	if !h.p.CanConfirm(h.table.Live()) {
		return shortest
	}
	return min(max(shortest, isolationRounds*time.Duration(h.table.Live())*h.p.ProbeInterval), maxIsolationTimeout)
}

// ProbeTime returns how long a probe may take: one probe interval, plus one per point of the health
// score. A node that receives nothing soon has the worst score. Its probes are cut short, so that
// they end at most one interval after isolationTimeout.
func (h *Health) ProbeTime(now time.Time) time.Duration {
	d := h.Scale(h.p.ProbeInterval)
	if h.Isolated() {
		return min(d, max(0, h.isolationTimeout()-now.Sub(h.lastAnswer))+h.p.ProbeInterval)
	}
	return d
}

// PreemptiveRefuteDue reports whether a node that receives nothing should gossip now that it is
// alive. It would not hear of a suspicion, but its own packets may still arrive. announced is when
// it last did so.
//
// All members forward each such message, so the node sends only two per minimum suspicion timeout.
// It sends a last one when PreemptiveRefuteTimeouts of these timeouts have passed.
func (h *Health) PreemptiveRefuteDue(now, announced time.Time) bool {
	if !h.Isolated() || !h.p.Has(swim.MechPreemptiveRefute) || now.Sub(announced) < h.p.ProbeInterval {
		return false
	}
	shortest := h.shortestSuspicion()
	left := PreemptiveRefuteTimeouts*shortest - now.Sub(h.isolatedSince)
	if now.Sub(h.lastAnswer) > (PreemptiveRefuteTimeouts+1)*shortest {
		return false // still the same outage: a stray packet has only reset isolatedSince
	}
	return left >= 0 && (left <= h.p.ProbeInterval || now.Sub(announced) >= shortest/2)
}

// PreemptiveRefuteTimeouts is how long a node that receives nothing keeps gossiping that it is
// alive, in minimum suspicion timeouts. After that the others declare it dead.
const PreemptiveRefuteTimeouts = 2
