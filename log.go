package memberlist

import (
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
)

// report writes the log lines and metrics of a trace event. began is when its step began.
func (m *Memberlist) report(e *swim.TraceEvent, began time.Time) {
	switch e.Kind {
	case swim.TraceProbeStart:
		if e.N > 0 {
			m.meter.Report(meter.DegradedProbe, 1)
		}
	case swim.TraceProbeEnd:
		m.meter.ReportTime(meter.ProbeNode, e.D)
	case swim.TraceProbeTimeout:
		m.log.Write(logs.AckLate, e.Node)
	case swim.TraceProbeFailed:
		m.log.Write(logs.ProbeFailed, e.Node)
	case swim.TraceStreamSaved:
		m.reportLostPackets(e.Node, began)
	case swim.TraceSuspicionFail:
		m.log.Write(logs.DeclaredDead, e.Node, e.N)
		if e.N < e.Wanted {
			m.meter.Report(meter.DegradedTimeout, 1)
		}
	case swim.TraceRefused:
		m.meter.Report(meter.Crashes, 1)
		m.log.Write(logs.Crashed, e.Node, e.N)
	case swim.TraceVanished:
		m.log.Write(logs.Vanished, e.Node, e.N)
	case swim.TraceManyCrashes:
		m.log.Write(logs.ManyCrashes, e.N)
	case swim.TraceFalseAlarm:
		m.meter.Report(meter.FalseAlarms, 1)
	case swim.TraceWiresReset:
		m.log.Write(logs.WiresReset)
	case swim.TraceRefuted:
		if e.From == "alive" {
			m.log.Write(logs.RefutedAlive, e.Node)
		} else {
			m.accused.Store(began.UnixNano())
			m.log.Write(logs.Refuted, e.From, e.Node)
		}
	case swim.TraceConflict:
		m.log.Write(logs.Conflict, e.Node, e.From, e.To, oldState(e.N))
	case swim.TraceNameTaken:
		m.log.Write(logs.NameTaken, e.Node, e.From)
	case swim.TraceStays:
		m.log.Write(logs.Stays, e.Node)
	case swim.TraceReclaimed:
		m.log.Write(logs.Moved, e.Node, e.From, e.To)
	case swim.TraceVersion:
		m.refused(reason.Version, e.Node, errVersions)
	case swim.TraceIdentity:
		m.refused(e.Reason, e.Node, identityError(e.Reason))
	case swim.TraceHearsay:
		m.meter.ReportDropped(reason.Hearsay)
	case swim.TraceNewKey:
		m.log.Write(logs.NewKey, e.Node)
	case swim.TracePaused:
		m.log.Write(logs.Paused, e.D)
	case swim.TraceDeaf:
		m.log.Write(logs.Deaf)
	case swim.TraceDoubtful:
		m.log.Write(logs.Doubtful)
	case swim.TraceWithheld:
		m.meter.Report(meter.Withheld, 1)
	case swim.TraceSpared:
		m.log.Write(logs.Spared, e.Node)
	case swim.TraceHeld:
		m.meter.Report(meter.Held, 1)
		m.log.Write(logs.Held, e.Node, e.D)
	case swim.TraceFound:
		m.log.Write(logs.Found, e.From, e.Node)
	case swim.TraceOtherCluster:
		m.meter.ReportDropped(reason.OtherCluster)
		m.log.Write(logs.OtherCluster, e.From, e.Node)
	case swim.TraceOtherNode:
		m.meter.ReportDropped(reason.OtherNode)
		m.log.Write(logs.OtherNode, e.Node, e.From)
	case swim.TraceHealth:
		m.reportHealth()
	case swim.TraceAlive:
		m.meter.Report(meter.MsgAlive, 1)
	case swim.TraceSuspect:
		m.meter.Report(meter.MsgSuspect, 1)
	case swim.TraceDead:
		m.meter.Report(meter.MsgDead, 1)
	case swim.TraceGossip:
		m.meter.ReportTime(meter.Gossip, time.Since(began))
	case swim.TraceDropped:
		m.meter.ReportDropped(e.Reason)
		m.log.Write(logs.BadMessage, e.Reason.Meaning())
	}
}

// reportHealth sets the gauge to the present score. Steps report in any order, so the gauge is set
// again if the score has changed meanwhile.
func (m *Memberlist) reportHealth() {
	for score := -1; score != m.GetHealthScore(); {
		score = m.GetHealthScore()
		m.meter.Report(meter.HealthScore, score)
	}
}

// oldState is a number in lines, as hashicorp/memberlist writes it, and a word in records.
type oldState int

func (s oldState) String() string       { return strconv.Itoa(int(s)) }
func (s oldState) LogValue() slog.Value { return slog.StringValue(NodeStateType(s).String()) }

// reportLostPackets logs that a member has answered over a stream, but not a packet. Either
// UDP is blocked, or acks go to a wrong address: the one that this node advertises. In the
// second case other members accuse this node, and it hears of that in push/pulls. A node with
// SealRequired may also have refused the packet.
func (m *Memberlist) reportLostPackets(member string, now time.Time) {
	if slices.Contains(m.cutOffBySealing(), member) {
		m.log.Write(logs.OldSealingMember, member)
	} else if m.recently(&m.accused, now) {
		m.unreachable.Store(now.UnixNano())
		m.log.Write(logs.Unreachable, m.self.Load().Address())
	} else if now.Sub(m.created) > 3*period(m.config.PushPullInterval)/2 { // before that it cannot have heard of them
		m.log.Write(logs.NoPackets, member)
	}
}

// recently reports whether at, in Unix nanoseconds, is less than four push/pulls ago.
func (m *Memberlist) recently(at *atomic.Int64, now time.Time) bool {
	return now.UnixNano()-at.Load() < int64(4*period(m.config.PushPullInterval))
}

// reportSendError logs why a packet could not be sent.
func (m *Memberlist) reportSendError(to swim.Endpoint, err error) {
	if !m.closing.Load() {
		m.log.Write(logs.SendFailed, to, err, to.Name)
	}
}

// LogAddress returns "from=<addr>", which is how log lines name a peer. For nil or an
// empty address it returns "from=<unknown address>".
func LogAddress(addr net.Addr) string {
	if addr == nil {
		return LogStringAddress("")
	}
	return LogStringAddress(addr.String())
}

// LogStringAddress is LogAddress for an address in text form. It escapes characters that
// could end or forge a log line, because the address may come from the network.
func LogStringAddress(addr string) string {
	if addr == "" {
		return "from=<unknown address>"
	}
	return "from=" + logs.Escape(addr)
}

// LogConn is LogAddress for the remote end of conn, which may be nil.
func LogConn(conn net.Conn) string {
	if conn == nil {
		return LogStringAddress("")
	}
	return LogAddress(conn.RemoteAddr())
}
