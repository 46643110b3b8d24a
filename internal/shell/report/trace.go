package report

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
)

// Table is the protocol state that Trace reads for TraceHealth and TraceStreamSaved.
type Table interface {
	Health() int
	CutOffBySealing() []string
}

// Trace writes the log lines and metrics of a trace event. began is the start of the step that
// emitted it.
func (r *Reporter) Trace(e *swim.TraceEvent, began time.Time, t Table) {
	switch e.Kind {
	case swim.TraceProbeStart:
		if e.N > 0 {
			r.Meter.Report(meter.DegradedProbe, 1)
		}
	case swim.TraceProbeEnd:
		r.Meter.ReportTime(meter.ProbeNode, e.D)
	case swim.TraceProbeTimeout:
		r.Log.Write(logs.AckLate, e.Node)
	case swim.TraceProbeFailed:
		r.Log.Write(logs.ProbeFailed, e.Node)
	case swim.TraceStreamSaved:
		r.reportLostPackets(e.Node, began, t)
	case swim.TraceSuspicionFail:
		r.Log.Write(logs.DeclaredDead, e.Node, e.N)
		if e.N < e.Wanted {
			r.Meter.Report(meter.DegradedTimeout, 1)
		}
	case swim.TraceRefused:
		r.Meter.Report(meter.Crashes, 1)
		r.Log.Write(logs.Crashed, e.Node, e.N)
	case swim.TraceVanished:
		r.Log.Write(logs.Vanished, e.Node, e.N)
	case swim.TraceManyCrashes:
		r.Log.Write(logs.ManyCrashes, e.N)
	case swim.TraceFalseAlarm:
		r.Meter.Report(meter.FalseAlarms, 1)
	case swim.TraceWiresReset:
		r.Log.Write(logs.WiresReset)
	case swim.TraceRefuted:
		if e.From == "alive" {
			r.Log.Write(logs.RefutedAlive, e.Node)
		} else {
			r.refutedAt.Store(began.UnixNano())
			r.Log.Write(logs.Refuted, e.From, e.Node)
		}
	case swim.TraceRejoined:
		r.Log.Write(logs.Rejoined, e.Node)
	case swim.TraceConflict:
		r.Log.Write(logs.Conflict, e.Node, e.From, e.To, oldState(e.N))
	case swim.TraceNameTaken:
		r.Log.Write(logs.NameTaken, e.Node, e.From)
	case swim.TraceStays:
		r.Log.Write(logs.Stays, e.Node)
	case swim.TraceReclaimed:
		r.Log.Write(logs.Moved, e.Node, e.From, e.To)
	case swim.TraceVersion:
		r.Refused(reason.Version, e.Node, errVersions)
	case swim.TraceIdentity:
		r.Refused(e.Reason, e.Node, reason.IdentityError(e.Reason))
	case swim.TraceHearsay:
		r.Meter.ReportDropped(reason.Hearsay)
	case swim.TraceNewKey:
		r.Log.Write(logs.NewKey, e.Node)
	case swim.TracePaused:
		r.Log.Write(logs.Paused, e.D)
	case swim.TraceIsolated:
		r.Log.Write(logs.Isolated)
	case swim.TraceDoubtful:
		r.Log.Write(logs.Doubtful)
	case swim.TraceWithheld:
		r.Meter.Report(meter.Withheld, 1)
	case swim.TraceSpared:
		r.Log.Write(logs.Spared, e.Node)
	case swim.TraceMetaTooLarge:
		r.Log.Write(logs.MetaTooLarge, fmt.Errorf("%d bytes, at most %d", e.N, swim.MaxMeta))
	case swim.TraceRepair:
		r.Meter.Report(meter.SyncRepairs, 1)
	case swim.TraceHeld:
		r.Meter.Report(meter.Held, 1)
		r.Log.Write(logs.Held, e.Node, e.D)
	case swim.TraceLossy:
		r.Meter.Report(meter.Lossy, 1)
		r.Log.Write(logs.Lossy, e.Node, e.N, e.From)
	case swim.TraceLossEnded:
		r.Log.Write(logs.LossEnded, e.Node)
	case swim.TraceFound:
		r.Log.Write(logs.Found, e.From, e.Node)
	case swim.TraceOtherCluster:
		r.Meter.ReportDropped(reason.OtherCluster)
		r.Log.Write(logs.OtherCluster, e.From, e.Node)
	case swim.TraceOtherNode:
		r.Meter.ReportDropped(reason.OtherNode)
		r.Log.Write(logs.OtherNode, e.Node, e.From)
	case swim.TraceNoStream:
		r.Connections.notReachedBy(e.Node)
	case swim.TraceHealth:
		r.reportHealth(t)
	case swim.TraceAlive:
		r.Meter.Report(meter.MsgAlive, 1)
	case swim.TraceSuspect:
		r.Meter.Report(meter.MsgSuspect, 1)
	case swim.TraceDead:
		r.Meter.Report(meter.MsgDead, 1)
	case swim.TraceGossip:
		r.Meter.ReportTime(meter.Gossip, time.Since(began))
	case swim.TraceUnsent:
		r.Meter.ReportDropped(reason.Unsent)
	case swim.TraceDropped:
		r.Meter.ReportDropped(e.Reason)
		r.Log.Write(logs.BadMessage, e.Reason.Meaning())
	}
}

// reportHealth sets the gauge to the current health score. Concurrent steps report in any order, so
// it repeats if the score has changed meanwhile.
func (r *Reporter) reportHealth(t Table) {
	for score := -1; score != t.Health(); {
		score = t.Health()
		r.Meter.Report(meter.HealthScore, score)
	}
}

// oldState is a member state that appears as a number in text logs, as in hashicorp/memberlist, and
// as a word in structured logs.
type oldState int

func (s oldState) String() string       { return strconv.Itoa(int(s)) }
func (s oldState) LogValue() slog.Value { return slog.StringValue(swim.State(s).String()) }

// reportLostPackets logs the likely reason why a member has answered a TCP ping but no UDP ping:
//   - This node has SealRequired, and has refused the member's ack.
//   - This node advertises a wrong address, so acks go elsewhere. Other members then suspect it,
//     which it learns in push/pulls.
//   - UDP is blocked.
func (r *Reporter) reportLostPackets(member string, now time.Time, t Table) {
	if r.Log.Problems().LosesPackets() {
		return // the cause is already known: this node loses packets
	}
	if slices.Contains(t.CutOffBySealing(), member) {
		r.Log.Write(logs.OldSealingMember, member)
	} else if r.recently(&r.refutedAt, now) && !r.Connections.ReachedWithin(r.settings.PushPullInterval()) {
		r.Log.Write(logs.Unreachable, r.settings.Address())
	} else if now.Sub(r.created) > timeToLearnOfSuspicion(r.settings.PushPullInterval()) {
		r.Log.Write(logs.NoPackets, member)
	}
}

// timeToLearnOfSuspicion returns how long a new node may take to learn from a push/pull that it is
// suspected.
func timeToLearnOfSuspicion(pushPullInterval time.Duration) time.Duration {
	const halfIntervals = 3
	return halfIntervals * pushPullInterval / 2
}

var errVersions = errors.New("its protocol versions contradict each other or are missing")
