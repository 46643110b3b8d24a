package swim

import (
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
)

// TraceEvent is something that happened in a step, for logs, metrics and scripts. The
// comment at each TraceKind says which of the other fields are set. Names are copies.
type TraceEvent struct {
	Kind   TraceKind
	Node   string
	From   string
	To     string
	N      int
	Wanted int
	D      time.Duration
	Reason reason.Reason
}

// TraceKind says what happened.
type TraceKind uint8

const (
	// A probe of Node began, at this node's health score N.
	TraceProbeStart TraceKind = iota
	// The probe of Node ended, after D.
	TraceProbeEnd
	// Node sent no ack in time. Other members are asked to ping it.
	TraceProbeTimeout
	// Node answered neither the direct pings, the indirect pings nor the TCP ping.
	TraceProbeFailed
	// Node answered the TCP ping, but no UDP ping.
	TraceStreamSaved
	// Node was declared dead after a suspicion with N of Wanted confirmations.
	TraceSuspicionFail
	// Node was declared dead because its port refuses connections. N members could not reach it.
	TraceRefused
	// Node was declared dead because it has been silent since its crash-detection connections
	// broke. N members could not reach it.
	TraceVanished
	// N members fail together, so crash checks declare nobody dead for a while.
	TraceManyCrashes
	// The crash-detection connection to Node broke, but Node is alive.
	TraceFalseAlarm
	// Crash-detection connections often break without a crash, so silence after a broken one no
	// longer proves a crash.
	TraceWiresReset
	// This node refuted a message about itself. From is the type of the message: "alive", "suspect"
	// or "dead". Node is the message's author or "push/pull", and for "alive" this node.
	TraceRefuted
	// Two addresses claim the name Node: From, which this node knows, and To. N is Node's
	// State.
	TraceConflict
	// The members list this node's name, Node, for another node at the address From.
	TraceNameTaken
	// A leave message about Node has arrived, but Node is still a member.
	TraceStays
	// Node has moved from the address From to To.
	TraceReclaimed
	// An alive message about Node was ignored because of its versions.
	TraceVersion
	// Node is refused because of its key or certificate, for Reason.
	TraceIdentity
	// A record was not used because the member's key has not signed it.
	TraceHearsay
	// Node has another key now, or none.
	TraceNewKey
	// This process did not run for D.
	TracePaused
	// This node receives nothing from any member.
	TraceIsolated
	// This node has become Doubtful: it rate-limits its suspect messages.
	TraceDoubtful
	// Node failed a probe but was not suspected, because this node is Doubtful.
	TraceWithheld
	// Node was about to be declared dead, but has answered a ping since it became suspect.
	TraceSpared
	// Node failed repeatedly. Its return is not shown to users for D.
	TraceHeld
	// A lost member or a seed was found at From, and with it the members Node.
	TraceFound
	// This node tried to reach a lost member or a seed at From, but found another cluster with the
	// members Node. It has not joined that cluster.
	TraceOtherCluster
	// From sent this node a ping that was meant for the node named Node.
	TraceOtherNode
	// This node's health score has changed to N.
	TraceHealth
	// An alive message was accepted, or this node started or has new metadata.
	TraceAlive
	// A suspicion began.
	TraceSuspect
	// A member died or left.
	TraceDead
	// A round of gossip began.
	TraceGossip
	// A message was not used, for Reason.
	TraceDropped
	// Node reports that it cannot open a TCP connection to this node.
	TraceNoStream
	// Node is hidden from users, because From has measured that it loses N percent of the pings.
	TraceLossy
	// Node is no longer hidden for packet loss.
	TraceLossEnded
	// This node, named Node, refuted the leave message that it had sent before its restart.
	TraceRejoined
	// This node starts a delta sync with Node, because the checksums in probes keep differing.
	TraceRepair
	// The program has assigned N bytes of metadata to the local Node, more than members accept.
	TraceMetaTooLarge
	// A packet to a silent member was dropped.
	TraceUnsent
)

// Violation is an invariant of the core that does not hold.
type Violation struct {
	Rule string // the same for all violations of one invariant
	Text string
}

func (v *Violation) Error() string { return v.Text }

// Violations collects what the checks of the core and of its parts find.
type Violations []error

// Add records a violation. rule is a format string for args.
func (v *Violations) Add(rule string, args ...any) {
	*v = append(*v, &Violation{rule, fmt.Sprintf(rule, args...)})
}
