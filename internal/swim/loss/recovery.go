package loss

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// A recovery is a sequential test too. A member must return if 50 % of the round trips are lost, because nobody is
// hidden for that. It must not flap if 64 % are, which is 40 % in each direction. An ack speaks for the first by
// ln(0.5/0.36) = 0.33, and a lost ping against it by ln(0.64/0.5) = 0.25. So they score 4 and -3, and at 64 % fewer
// than one attempt in e^(0.082·88) = 1,400 reaches 88.
const (
	recoveryAck    = 4
	recoveryLoss   = 3
	recoveredScore = 88

	// An attempt ends at hopelessScore, or when it is relapseScore below its best.
	hopelessScore = -12
	relapseScore  = 48

	// A recovery takes recoveryTime units, so that a link which works for 20 s at a time does not pass.
	recoveryTime = 23

	// maxRecoveryPings bounds an attempt. At 50 % it needs about 180.
	maxRecoveryPings = 512

	// One attempt in streamAttempts uses streams, and another one indirect pings, because this node's own link
	// to the member may be broken.
	streamAttempts = 4

	// After borderAcks acks, an attempt that has lost over a quarter of its pings is near the
	// border. It then sends borderPings pings in a unit.
	borderAcks  = 3
	borderPings = 16
)

// recoveryUnit is the interval of a recovery. A long ProbeInterval must not keep a repaired member out for minutes.
func (d *Detector) recoveryUnit() time.Duration { return min(d.interval(), time.Second) }

// newRecovery returns the check for an attempt. It waits for acks as long as the probes of m show to be needed.
func (d *Detector) newRecovery(now time.Time, attempt int, m *table.Member) *check {
	c := d.newCheck(recovery, now, m)
	roundTrip := min(m.RTT.Timeout(), d.interval())
	c.wait = withMargin(max(d.recoveryUnit(), roundTrip))
	if attempt%streamAttempts == 0 && d.p.PingsOverStream(&m.Record().Node) {
		c.kind = streamRecovery
		// The wait is too short for a second try of the dial.
		c.wait = withMargin(max(d.recoveryUnit()/2, 2*roundTrip))
	}
	return c
}

// recovered judges a recovery.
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
		lostFirst := best == 0 // most attempts end at once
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

// recoveryPingGap returns the time until the next ping. Only a member near the border needs many pings.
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

// tryRecovery begins or continues a recovery.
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

// show ends the hiding of a member that has recovered. Its subject stays for correctReports.
func (d *Detector) show(now time.Time, s *subject) []Action {
	well := d.wellReport(s)
	*s = subject{report: s.report, addr: s.addr, due: now.Add(d.interval()), shownAt: now}
	return []Action{{Kind: SendReport, Report: well}, {Kind: Show, Report: well}}
}

// planAttempt ends the check of a hidden member, and plans the next attempt of a recovery.
func (d *Detector) planAttempt(now time.Time, s *subject) {
	s.check = nil
	s.due = now.Add(d.attemptDelay())
}

// pingForRecovery sends the next ping of a recovery.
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

// correctReports follows a recovery for disprovedFor intervals. A node that has not heard of the recovery still
// sends the old report, which a member with some loss could fail to disprove. So this node repeats the recovery instead.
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

// attemptDelay returns the time until this node's next attempt of a recovery. All nodes together make about two
// in a unit. Each makes one in five minutes at least, because it may miss the report of the others.
func (d *Detector) attemptDelay() time.Duration {
	return d.recoveryUnit()/4 + swim.RandomUpTo(d.rng, time.Duration(min(d.table.Live(), rememberedFor))*d.recoveryUnit())
}
