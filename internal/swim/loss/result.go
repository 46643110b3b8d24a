package loss

import "time"

// These constants decide whether a member loses so many packets that it is removed from Members.
// Each lost ping adds 1 to a score, each ack subtracts ackWeight, and the score must reach
// lossyScore.
//
// This is a sequential probability ratio test (Wald 1945). A member must be removed if 80 % of the
// round trips are lost, and stay at 50 %. So a lost ping weighs ln(0.8/0.5) = 0.47, and an ack
// ln(0.5/0.2) = 0.92. At 50 %, fewer than one measurement in e^(0.47·32) = 3 million removes it.
const (
	ackWeight  = 2
	lossyScore = 32
	wellScore  = 6 // the member is healthy once the score falls to -wellScore

	// measuredRun acks in a row show that the measured member is healthy, whatever was lost before.
	measuredRun = 6

	// A crash, a process pause or a single outage must not look like packet loss. So lost pings
	// count only once a later ack or refutation shows that the process runs, and at most maxGap in
	// a row count.
	maxGap = 12

	// Before it blames a member, this node must show that it reaches other peers: evidence.trust
	// must rise to enoughTrust. An ack or nack to an indirect ping adds 1, and no answer subtracts
	// unknownWeight. A node with heavy loss to half of the cluster passes once in 100,000 times.
	unknownWeight = 3
	enoughTrust   = 24

	// Packet loss must last for shortestLoss probe intervals before a member is removed from
	// Members. Without any ack it must last for shortestSilence, so that a member may receive
	// nothing for ten seconds and stay listed.
	shortestLoss    = 3
	shortestSilence = 11

	// A check for packet loss gives up after longestCheck probe intervals.
	longestCheck = 20

	// A member is removed from Members for packet loss only if failedStreams more TCP pings have
	// failed than succeeded.
	failedStreams = 4
)

// evidence sums up what the pings so far say about a member's packet loss. It covers only pings
// whose ack timeout has passed.
type evidence struct {
	score        int           // rises if the member loses packets; must reach lossyScore
	trust        int           // rises if this node reaches the others; must reach enoughTrust
	lostAfterAck int           // pings lost after the first ack; 0 for an outage that is over
	ranFor       time.Duration // from the start of the check to the member's last sign of life
}

// weigh sums up the evidence of packet loss from the pings whose ack timeout has passed.
func (c *check) weigh(now time.Time) (e evidence) {
	gap := 0 // lost pings since the member's last ack or refutation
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

// measured decides from this node's own measurement whether the member loses too many packets.
func (c *check) measured(now time.Time, interval time.Duration) checkResult {
	firstTwoAcked := c.acks == 2 && len(c.pings) == 2 // how most measurements end
	if firstTwoAcked || c.provesWell(ackWeight, wellScore, measuredRun) {
		return notLossy
	}
	e := c.weigh(now)
	if e.trust <= -enoughTrust/2 { // many peers are silent too, so the member is not at fault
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

// confirmingLosses is how many more pings must be lost than answered before a node accepts a peer's
// report of packet loss. The same surplus of acks disproves the report.
const confirmingLosses = 8

// disprovingRun acks in a row disprove a peer's report that a member loses packets.
const disprovingRun = 12

// A member that is silent for up to shortPause probe intervals may just have paused, and not be
// losing packets.
const shortPause = 2

// confirmed decides whether this node's own pings confirm a peer's report of packet loss.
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

// countLosses returns how many of c's pings are known to be lost. noPause is true if a short pause
// of the member's process cannot explain the losses.
func (c *check) countLosses(now time.Time, interval time.Duration) (lost int, noPause bool) {
	lostIndirectly := 0
	lastAck := c.since
	for _, p := range c.settled(now) {
		switch {
		// An ack after a lost ping shows real packet loss, not a process pause. The exception is an
		// indirect ack after only direct losses, which a fault of this node's own link would
		// explain.
		case p.acked:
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

// result evaluates a check of any kind.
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
