package swim

import (
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// Evidence is one thing that this node learned about a member.
type Evidence struct {
	At   time.Time
	Kind EvidenceKind
	From string // the member that said so; empty if this node found out itself
	D    time.Duration
	RTT  time.Duration
	N    int
}

// EvidenceKind says what a piece of evidence is about, and which fields it uses.
type EvidenceKind uint8

const (
	// The member did not answer a ping within D. It usually answers within RTT.
	EvidenceAckLate EvidenceKind = iota
	// N other members were asked to ping it.
	EvidenceHelpers
	// A helper received no answer from it either.
	EvidenceNack
	// It did not answer a ping over a stream.
	EvidenceStreamFailed
	// It answered a ping over a stream, but no packets.
	EvidenceStreamOK
	// A probe ended after D without any answer. This node's health score was N.
	EvidenceProbeFailed
	// It answered after D, directly or through a helper.
	EvidenceAck
	// From suspects it. It has D to refute.
	EvidenceAccused
	// From suspects it too, which is confirmation N. It has D left to refute.
	EvidenceConfirmed
	// A push/pull called it suspect or dead. It has D to refute.
	EvidenceHearsay
	// From declared it dead.
	EvidenceDeclared
	// It did not refute in time, with N confirmations.
	EvidenceExpired
	// This node pings it a last time, and waits for D, before it declares it dead.
	EvidenceLastLook
	// It has answered a ping since it was accused, so it gets more time.
	EvidenceSpared
	// This node believes that it is dead.
	EvidenceDead
	// It said that it leaves.
	EvidenceLeft
	// It is alive at incarnation N.
	EvidenceRefuted
	// This node itself did not run for D.
	EvidencePaused
	// It failed a probe. This node doubted its own judgement and did not accuse it.
	EvidenceWithheld
	// It came back after failing repeatedly. It is not shown to users for D.
	EvidenceHeld
	// It is shown to users again.
	EvidenceShown
	// Its wire to this node ended without a close notification.
	EvidenceWireBroken
	// Its port refuses streams. N members, this node among them, have found it gone.
	EvidenceRefused
	// Its wires broke, and it has been silent since. N members have found it gone.
	EvidenceVanished
	// Its name has gone to a process at another address.
	EvidenceMoved
	// From has measured that it loses N percent of the pings. It is not shown to users.
	EvidenceLossy
)

// String returns the evidence as a sentence without the time. Durations are rounded.
func (e Evidence) String() string {
	d := human.Duration(e.D)
	switch e.Kind {
	case EvidenceAckLate:
		if e.RTT > 0 {
			return fmt.Sprintf("no ack within %s; it usually takes %s", d, human.Duration(e.RTT))
		}
		return "no ack within " + d
	case EvidenceHelpers:
		if e.N == 1 {
			return "asked 1 other member to ping it"
		}
		return fmt.Sprintf("asked %d other members to ping it", e.N)
	case EvidenceNack:
		return "an indirect ping got no answer either"
	case EvidenceStreamFailed:
		return "no answer over TCP"
	case EvidenceStreamOK:
		return "answered over TCP"
	case EvidenceProbeFailed:
		return fmt.Sprintf("probe failed after %s; own health score %d", d, e.N)
	case EvidenceAck:
		return "answered after " + d
	case EvidenceAccused:
		return fmt.Sprintf("suspected by %s; has %s to refute", e.From, d)
	case EvidenceConfirmed:
		return fmt.Sprintf("suspected by %s as well, confirmation %d; has %s left", e.From, e.N, d)
	case EvidenceHearsay:
		return fmt.Sprintf("called suspect or failed in a push/pull; has %s to refute", d)
	case EvidenceDeclared:
		return "reported as failed by " + e.From
	case EvidenceExpired:
		if e.N == 1 {
			return "did not refute in time, with 1 confirmation"
		}
		return fmt.Sprintf("did not refute in time, with %d confirmations", e.N)
	case EvidenceLastLook:
		return "pinged a last time, for " + d
	case EvidenceSpared:
		return "answered a ping meanwhile"
	case EvidenceDead:
		return "failed"
	case EvidenceLeft:
		return "left"
	case EvidenceRefuted:
		return fmt.Sprintf("alive at incarnation %d", e.N)
	case EvidencePaused:
		return "this node itself did not run, or received nothing, for " + d
	case EvidenceWithheld:
		return "not suspected: most probes of this node fail, or are proved wrong"
	case EvidenceHeld:
		return "came back after failing again and again; not reported for " + d
	case EvidenceShown:
		return "reported as a member"
	case EvidenceWireBroken:
		return "its connection to this node ended without a close notification"
	case EvidenceRefused:
		return "its port refuses connections, " + seenBy(e.N)
	case EvidenceVanished:
		return "silent since its connections ended, " + seenBy(e.N)
	case EvidenceMoved:
		return "its name has moved to another address"
	case EvidenceLossy:
		return fmt.Sprintf("loses %d %% of its pings, measured by %s", e.N, e.From)
	}
	return fmt.Sprintf("evidence %d", e.Kind)
}

func seenBy(members int) string {
	if members == 1 {
		return "seen by this node"
	}
	return fmt.Sprintf("seen by %d members", members)
}

// Explanation says why a member is believed to be in its state.
type Explanation struct {
	Node  string
	State State
	Since time.Time     // when State last changed
	RTT   time.Duration // how long the member usually takes to answer; 0 if not measured
	// HeldUntil is not zero if the member is alive but hidden from users, because it has
	// failed repeatedly. Its return is reported at this time if it stays alive.
	HeldUntil time.Time
	// LossPercent is not zero if the member is hidden because it loses packets, as LossMeasuredBy has found.
	LossPercent    int
	LossMeasuredBy string
	// Penalty is one point for each failure, and halves every five minutes. Above 2.2 the
	// next return is not reported at once.
	Penalty float64
	// Evidence is the last maxEvidence pieces, the oldest first. It is empty if the
	// member was never in doubt, or if more than maxExplained others have been since.
	Evidence []Evidence
}
