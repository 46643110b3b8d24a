package loss

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// These constants decide when a member that was removed from Members for packet loss has recovered.
// Each ack adds recoveryAck to a score, each lost ping subtracts recoveryLoss, and the score must
// reach recoveredScore.
//
// This is a sequential probability ratio test. A member must pass if 50 % of the round trips are
// lost, because nobody is removed for that. It must fail at 64 %, which is 40 % in each direction.
// So an ack weighs ln(0.5/0.36) = 0.33, and a lost ping ln(0.64/0.5) = 0.25. At 64 %, fewer than
// one attempt in e^(0.082·88) = 1,400 passes.
const (
	recoveryAck    = 4
	recoveryLoss   = 3
	recoveredScore = 88

	// A check for recovery fails when its score falls to hopelessScore, or to relapseScore below
	// its highest value.
	hopelessScore = -12
	relapseScore  = 48

	// A member that lost packets must do well for recoveryTime seconds before it returns to
	// Members. So a link that works for only 20 s at a time does not pass. A probe interval below 1
	// s shortens the time.
	recoveryTime = 23

	// maxRecoveryPings limits the pings of one check for recovery. At 50 % loss, about 180 are
	// needed.
	maxRecoveryPings = 512

	// Of every streamAttempts checks for recovery, one uses TCP pings. Another uses indirect pings,
	// because this node's own link to the member may be broken.
	streamAttempts = 4

	// A node checks for recovery out of turn when missedReports copies of the loss report in a row
	// have failed to arrive.
	missedReports = 5

	// A check for recovery speeds up when the case is borderline: it has borderAcks acks, but has
	// lost over a quarter of its pings. It then sends borderPings pings per recoveryUnit.
	borderAcks  = 3
	borderPings = 16
)

// recoveryUnit returns the time unit of checks for recovery: the probe interval, but at most 1 s. A
// long ProbeInterval must not keep a repaired member out of Members for minutes.
func (d *Detector) recoveryUnit() time.Duration { return min(d.interval(), time.Second) }

// newRecovery returns a new check of whether m has stopped losing packets. Its ack timeout follows
// the round-trip time of m.
func (d *Detector) newRecovery(now time.Time, attempt int, m *table.Member) *check {
	c := d.newCheck(recovery, now, m)
	roundTrip := min(m.RTT.Timeout(), d.interval())
	c.wait = withMargin(max(d.recoveryUnit(), roundTrip))
	if attempt%streamAttempts == 0 && d.p.PingsOverStream(&m.Record().Node) {
		c.kind = streamRecovery
		// Keep the timeout so short that TCP cannot mask packet loss by resending its connection
		// request.
		c.wait = withMargin(max(d.recoveryUnit()/2, 2*roundTrip))
	}
	return c
}

// recovered decides from the pings so far whether the member has stopped losing packets.
func (c *check) recovered(now time.Time, unit time.Duration) checkResult {
	score, best := 0, 0
	wellSince := c.since
	for _, p := range c.settled(now) {
		if p.acked {
			score += recoveryAck
		} else {
			score -= recoveryLoss
		}
		if score < 0 {
			wellSince = p.sent
		}
		best = max(best, score)
		lostFirst := best == 0 // how most attempts end
		if lostFirst || score <= hopelessScore || best-score >= relapseScore {
			return lossy
		}
	}
	stillWell := score == best
	switch {
	case score >= recoveredScore && stillWell && now.Sub(wellSince) >= recoveryTime*unit:
		return notLossy
	case len(c.pings) == maxRecoveryPings:
		return lossy
	}
	return undecided
}

// recoveryPingGap returns the time until the next ping of a check for recovery. Pings are frequent
// only if the loss is near the threshold.
func (c *check) recoveryPingGap(now time.Time, unit time.Duration) time.Duration {
	settled := c.settled(now)
	acks := countAcks(settled)
	nearBorder := acks >= borderAcks && 4*acks < 3*len(settled)
	switch {
	case c.kind == streamRecovery:
		return max(unit, c.wait)
	case c.acks == 0:
		return c.wait
	case nearBorder:
		return unit / borderPings
	}
	return unit / 2
}

// tryRecovery begins or continues a check of whether m has stopped losing packets.
func (d *Detector) tryRecovery(now time.Time, s *subject, m *table.Member) []Action {
	s.present = now
	if s.check == nil {
		s.attempts++
		s.check = d.newRecovery(now, s.attempts, m)
	}
	switch result := s.check.result(now, d.recoveryUnit()); {
	case result == notLossy, s.recovered:
		return d.show(now, s)
	case result == lossy:
		d.planAttempt(now, s)
		return nil
	}
	return d.pingForRecovery(now, s, m)
}

// show puts a member that has recovered back into Members, and tells other nodes. s is kept a
// little longer, so that correctReports can answer outdated loss reports.
func (d *Detector) show(now time.Time, s *subject) []Action {
	well := d.wellReport(s)
	*s = subject{report: s.report, addr: s.addr, due: now.Add(d.interval()), shownAt: now}
	return []Action{{Kind: SendReport, Report: well}, {Kind: Show, Report: well}}
}

// planAttempt ends the current check of a member that loses packets, and schedules the next check
// for its recovery.
func (d *Detector) planAttempt(now time.Time, s *subject) {
	s.check = nil
	s.turn = now.Add(d.attemptDelay())
	d.awaitTurn(now, s)
}

// awaitTurn postpones the next check for recovery until this node's turn, as long as other nodes
// repeat the loss report. Their probes carry the reports about all hidden members in rotation. If
// the reports stop, few nodes hide the member, and this node must find the recovery itself.
//
// That costs most if a quarter of the nodes hide the member, as in a mixed cluster: about one check
// per interval for every 40 members.
func (d *Detector) awaitTurn(now time.Time, s *subject) {
	rotation := time.Duration(max(1, len(d.hidden()))) * d.interval()
	s.due = now.Add(min(s.turn.Sub(now), missedReports*rotation))
}

// pingForRecovery sends the next ping that tests whether m has stopped losing packets.
func (d *Detector) pingForRecovery(now time.Time, s *subject, m *table.Member) []Action {
	c := s.check
	next := Action{Kind: Ping, Report: s.report, Seq: c.nextSeq()}
	isIndirectAttempt := s.attempts%streamAttempts == streamAttempts/2
	if c.kind == streamRecovery {
		next.Kind = PingOverStream
		next.Deadline = now.Add(c.wait)
	} else if isIndirectAttempt {
		next.Via = d.chooseIndirectPeer(now, c, m)
	}
	if next.Via != "" {
		next.Kind = PingIndirectly
	}
	c.pings = append(c.pings, ping{sent: now, via: next.Via})
	s.due = now.Add(c.recoveryPingGap(now, d.recoveryUnit()))
	return []Action{next}
}

func (d *Detector) wellReport(s *subject) wire.LossReport {
	return wire.LossReport{Node: s.report.Node, By: d.p.Name}
}

// correctReports answers outdated loss reports about a member by announcing its recovery again.
// They come from nodes that have not heard of the recovery. Checking them instead could remove the
// member again if it still has some loss. This lasts for disprovedFor probe intervals after the
// recovery.
func (d *Detector) correctReports(now time.Time, s *subject) (actions []Action) {
	if s.reportedAgain {
		actions = append(actions, Action{Kind: SendReport, Report: d.wellReport(s)})
	}
	s.reportedAgain = false
	s.due = now.Add(d.interval())
	if now.Sub(s.shownAt) >= disprovedFor*d.interval() {
		d.Forget(s.report.Node)
	}
	return actions
}

// attemptDelay returns the time until this node's next turn to check whether a member has
// recovered. If all nodes hide the member, they make about two checks per recoveryUnit together.
// Each has a turn at least every five minutes.
func (d *Detector) attemptDelay() time.Duration {
	return d.recoveryUnit()/4 + swim.RandomUpTo(d.rng, time.Duration(min(d.table.Live(), rememberedFor))*d.recoveryUnit())
}
