package loss

import "time"

// A measurement is a sequential probability ratio test (Wald 1945). A member must go if 80 % of the round trips are lost,
// and stay if 50 % are. A lost ping speaks for the first by ln(0.8/0.5) = 0.47, and an ack against it by
// ln(0.5/0.2) = 0.92. So they score 1 and -2, and at 50 % fewer than one measurement in e^(0.47·32) = 3 million reaches 32.
const (
	ackWeight  = 2
	lossyScore = 32
	wellScore  = 6 // below zero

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

// measured judges a measurement.
func (c *check) measured(now time.Time, interval time.Duration) verdict {
	var score, gap, trust int
	answered, lostSince := false, 0 // an outage that is over has no loss after its first ack
	var ranFor time.Duration        // from c.since to the last sign of the process
	for _, p := range c.settled(now) {
		if p.via != "" && !p.unknown() {
			trust++
		}
		switch {
		case p.unknown():
			trust -= unknownWeight
		case p.acked:
			score -= ackWeight
			answered = true
		default:
			gap++
			if answered {
				lostSince++
			}
		}
		if p.acked || p.refuted {
			score += min(gap, maxGap)
			gap, ranFor = 0, p.sent.Sub(c.since)
		}
	}
	lasting := score >= lossyScore && ranFor >= shortestLoss*interval && lostSince >= maxGap
	silent := c.acks == 0 && ranFor >= shortestSilence*interval
	switch {
	case c.provesWell(ackWeight, wellScore, 6), c.acks == 2 && len(c.pings) == 2: // the usual end
		return notLossy
	case trust <= -enoughTrust/2: // this node, or the whole network, loses packets
		return notLossy
	case (lasting || silent) && trust >= enoughTrust && c.streamsFailed-c.streamsAnswered >= failedStreams:
		return lossy
	}
	return undecided
}

// confirmingLosses is how many more pings must be lost than answered before a node believes a report.
// As many more acks disprove it.
const confirmingLosses = 8

// shortPause is how many intervals of silence confirm nothing.
const shortPause = 2

// confirmed judges a confirmation.
func (c *check) confirmed(now time.Time, interval time.Duration) verdict {
	var lost, lostIndirectly int
	lastAck, noPause := c.since, false
	for _, p := range c.settled(now) {
		switch {
		case p.acked: // after a loss that this node's own link does not explain, it shows that the member runs
			lastAck = p.sent
			directAckAfterLoss := lost > 0 && p.via == ""
			noPause = noPause || lostIndirectly > 0 || directAckAfterLoss
		case p.via == "":
			lost++
		case p.nacked:
			lost++
			lostIndirectly++
		}
	}
	noPause = noPause || now.Sub(lastAck) > shortPause*interval+c.wait/2
	switch {
	case c.provesWell(1, confirmingLosses, 12):
		return notLossy
	case lost-c.acks >= confirmingLosses && c.streamsFailed > 0 && noPause && c.goodPath(now) == "":
		return lossy
	}
	return undecided
}

func (c *check) verdict(now time.Time, interval time.Duration) verdict {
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
