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
	From string // the member that reported it; empty if this node observed it itself
	D    time.Duration
	RTT  time.Duration
	N    int
}

// EvidenceKind says what a piece of evidence is about. The comment of each kind names the fields of
// Evidence that it uses.
type EvidenceKind uint8

const (
	// The member did not answer a ping within D. It usually answers within RTT.
	EvidenceAckLate EvidenceKind = iota
	// N other members were asked for an indirect ping of the member.
	EvidenceHelpers
	// An indirect ping of the member got no answer either.
	EvidenceNack
	// The member did not answer a TCP ping.
	EvidenceStreamFailed
	// The member answered a TCP ping, but no UDP ping.
	EvidenceStreamOK
	// A probe ended after D without any answer. This node's health score was N.
	EvidenceProbeFailed
	// The member answered a direct or indirect ping after D.
	EvidenceAck
	// From suspects the member, which has D to refute.
	EvidenceAccused
	// From suspects the member too, which is confirmation N. The member has D left to refute.
	EvidenceConfirmed
	// A push/pull listed the member as suspect or dead. It has D to refute.
	EvidenceHearsay
	// From declared the member dead.
	EvidenceDeclared
	// The member did not refute in time. The suspicion had N confirmations.
	EvidenceExpired
	// This node sends the member a final probe, and waits for D before it declares it dead.
	EvidenceLastLook
	// The member has answered a ping since it became suspect, so it gets more time.
	EvidenceSpared
	// This node has marked the member as dead.
	EvidenceDead
	// The member announced that it leaves.
	EvidenceLeft
	// The member is alive at incarnation N.
	EvidenceRefuted
	// This node itself did not run, or received nothing, for D.
	EvidencePaused
	// The member failed a probe, but this node was doubtful and did not suspect it.
	EvidenceWithheld
	// The member came back after failing repeatedly. It is hidden from users for D.
	EvidenceHeld
	// The member is shown to users again.
	EvidenceShown
	// The member's crash-detection connection to this node ended without a close notification.
	EvidenceWireBroken
	// The member's port refuses connections. N members, this node among them, could not reach it.
	EvidenceRefused
	// The member has been silent since its crash-detection connections broke. N members could not
	// reach it.
	EvidenceVanished
	// The member's name has moved to a process at another address.
	EvidenceMoved
	// From has measured that the member loses N percent of the pings. It is hidden from users.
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

// Explanation says why this node lists a member in its current state.
type Explanation struct {
	Node  string
	State State
	Since time.Time     // when State last changed
	RTT   time.Duration // how long the member usually takes to answer; 0 if not measured
	// HeldUntil is not zero if the member is alive but hidden from users, because it has
	// failed repeatedly. Its return is reported at this time if it stays alive.
	HeldUntil time.Time
	// LossPercent is not zero if the member is hidden because it loses packets. LossMeasuredBy
	// names the member that has measured the loss.
	LossPercent    int
	LossMeasuredBy string
	// Penalty is the flap penalty: one point for each failure, halved every five minutes. Above 2.2
	// the member's next return is not reported at once.
	Penalty float64
	// Evidence holds the last 32 pieces (maxEvidence in package core), oldest first. It is empty if
	// the member never had trouble, or if more than maxExplained other members have had trouble
	// since.
	Evidence []Evidence
}
