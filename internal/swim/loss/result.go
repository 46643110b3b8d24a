package loss

import "time"

// A measurement is a sequential probability ratio test (Wald 1945). A member must go if 80 % of the round trips are lost,
// and stay if 50 % are. A lost ping speaks for the first by ln(0.8/0.5) = 0.47, and an ack against it by
// ln(0.5/0.2) = 0.92. So they score 1 and -2, and at 50 % fewer than one measurement in e^(0.47·32) = 3 million reaches 32.
const (
	ackWeight  = 2
	lossyScore = 32
	wellScore  = 6 // below zero

	// measuredRun acks in a row end a measurement, whatever its score.
	measuredRun = 6

	// Pings count as lost only when a later ack or a refutation shows that the process runs, and only maxGap of
	// them at a time. So a crash, a pause or one outage never adds up to lossyScore.
	maxGap = 12

	// The same kind of test shows that this node reaches the others. An answer to an indirect ping, ack or nack,
	// scores 1, and no answer -3. With heavy loss to half of the cluster, one measurement in 100,000 reaches 24.
	unknownWeight = 3
	enoughTrust   = 24

	// The loss must last for shortestLoss intervals. Without any ack it must last for shortestSilence, because a
	// member that receives nothing for ten seconds stays.
	shortestLoss    = 3
	shortestSilence = 11

	// longestCheck, in intervals, ends a measurement or a confirmation without a result.
	longestCheck = 20

	// failedStreams is how many more pings over streams must fail than succeed.
	failedStreams = 4
)

// evidence is what the settled pings of a measurement show.
type evidence struct {
	score        int           // rises if the member loses packets: see lossyScore
	trust        int           // rises if this node reaches the others: see enoughTrust
	lostAfterAck int           // pings; an outage that is over has no loss after its first ack
	ranFor       time.Duration // from the start of the check to the last sign of the process
}

// weigh adds up the settled pings of a measurement.
func (c *check) weigh(now time.Time) (e evidence) {
	gap := 0 // lost pings since the last sign of the process
	answered := false
	for _, p := range c.settled(now) {
		if p.via != "" && !p.unknown() {
			e.trust++
		}
		switch {
		case p.unknown():
			e.trust -= unknownWeight
		case p.acked:
			e.score -= ackWeight
			answered = true
		default:
			gap++
			if answered {
				e.lostAfterAck++
			}
		}
		if p.acked || p.refuted {
			e.score += min(gap, maxGap)
			e.ranFor = p.sent.Sub(c.since)
			gap = 0
		}
	}
	return e
}

// measured judges a measurement.
func (c *check) measured(now time.Time, interval time.Duration) checkResult {
	firstTwoAcked := c.acks == 2 && len(c.pings) == 2 // the usual end
	if firstTwoAcked || c.provesWell(ackWeight, wellScore, measuredRun) {
		return notLossy
	}
	e := c.weigh(now)
	if e.trust <= -enoughTrust/2 { // this node, or the whole network, loses packets
		return notLossy
	}
	lasting := e.score >= lossyScore && e.ranFor >= shortestLoss*interval && e.lostAfterAck >= maxGap
	silent := c.acks == 0 && e.ranFor >= shortestSilence*interval
	losesPackets := lasting || silent
	streamsFail := c.streamsFailed-c.streamsAnswered >= failedStreams
	if losesPackets && streamsFail && e.trust >= enoughTrust {
		return lossy
	}
	return undecided
}

// confirmingLosses is how many more pings must be lost than answered before a node believes a report.
// As many more acks disprove it.
const confirmingLosses = 8

// disprovingRun acks in a row disprove a report too.
const disprovingRun = 12

// shortPause is how many intervals of silence confirm nothing.
const shortPause = 2

// confirmed judges a confirmation.
func (c *check) confirmed(now time.Time, interval time.Duration) checkResult {
	if c.provesWell(1, confirmingLosses, disprovingRun) {
		return notLossy
	}
	lost, noPause := c.countLosses(now, interval)
	losesPackets := lost-c.acks >= confirmingLosses && noPause
	if losesPackets && c.streamsFailed > 0 && c.goodPath(now) == "" {
		return lossy
	}
	return undecided
}

// countLosses returns how many settled pings of a confirmation are known to be lost. noPause says
// that a short pause of the member does not explain them.
func (c *check) countLosses(now time.Time, interval time.Duration) (lost int, noPause bool) {
	lostIndirectly := 0
	lastAck := c.since
	for _, p := range c.settled(now) {
		switch {
		case p.acked: // after a loss that this node's own link does not explain, it shows that the member runs
			lastAck = p.sent
			directAckAfterLoss := lost > 0 && p.via == ""
			if lostIndirectly > 0 || directAckAfterLoss {
				noPause = true
			}
		case p.via == "":
			lost++
		case p.nacked:
			lost++
			lostIndirectly++
		}
	}
	longSilence := now.Sub(lastAck) > shortPause*interval+c.wait/2
	return lost, noPause || longSilence
}

// result judges a check of any kind.
func (c *check) result(now time.Time, interval time.Duration) checkResult {
	full := len(c.pings) == maxPings
	switch {
	case c.recovers():
		return c.recovered(now, interval)
	case full, c.void, c.streamsWork(), now.Sub(c.since) > longestCheck*interval:
		return notLossy
	case c.kind == confirmation:
		return c.confirmed(now, interval)
	}
	return c.measured(now, interval)
}
