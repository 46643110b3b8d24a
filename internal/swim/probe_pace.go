package swim

import "time"

// When the members of a host lack processor time, or a link is full, all acks come late. A late probe costs
// seven times the packets of another one, and a stream, and a failed one causes gossip. That would make the next
// acks later still, and the overload would never end. So probes follow the pace of the acks:
//
//   - An ack is not late before one and a half times the recent round trips: the patience.
//   - A round starts no probe while that of the last round waits for an ack which is not late yet.
//   - If the patience exceeds ProbeInterval, the node backs off: probes are further apart, and helpers and
//     looks get more time.
//
//	rounds   │     │     │     │     │     │
//	probes   ├──────ack  ├─────────ack     ├─ack
//
// So an overloaded node sends less than an idle one. The smoothed round trips are of no use here: that of one
// member is minutes old in a large cluster, and that of all members follows too slowly.

// pace is what the last probes have shown about the speed of acks.
type pace struct {
	lag   time.Duration // the recent round trips: see noteLag
	most  time.Duration // the highest backOff so far; for the checks of simulations
	round *probe        // the last one that a round has started, or nil; it may have ended

	paused bool // this process has paused since its health score last fell to 0

	// The last probes that have ended without any answer, the oldest first. If their acks still come, round
	// trips take longer than probes last, and nothing else would show that.
	unanswered [maxLag]sentPing
}

type sentPing struct {
	seq  uint32 // 0: none
	sent time.Time
}

// maxLag bounds pace.lag, in ProbeIntervals.
const maxLag = 6

// noteLag notes how long an ack has taken, or this process has not run; d is 0 for a probe without an ack. The lag falls by
// a quarter at most, because a starved process serves some packets at once. It rises in bounded steps, so that
// one long pause delays few probes.
func (c *Core) noteLag(d time.Duration) {
	lag := c.hearing.pace.lag
	c.hearing.pace.lag = min(max(d, lag*3/4), 2*lag+c.p.ProbeInterval, maxLag*c.p.ProbeInterval)
	c.hearing.pace.most = max(c.hearing.pace.most, c.backOff())
}

// patience returns how long any ack may take at present.
func (c *Core) patience() time.Duration {
	if !c.p.has(mechAdaptiveTimeout) {
		return 0
	}
	return c.hearing.pace.lag * 3 / 2
}

// overloaded reports whether acks come late at present. Then a node begins no push/pull that only saves time.
func (c *Core) overloaded() bool { return c.patience() > c.p.ProbeTimeout }

// starved reports whether this node lacks processor time: its health has not recovered from a pause, or acks come
// late. Late acks count only if they take two intervals, or if health is worse than one failed probe can make it, because
// a link may simply be slow.
func (c *Core) starved() bool {
	pc := &c.hearing.pace
	return c.health.score > 0 && pc.paused || c.overloaded() && (c.health.score > c.p.IndirectChecks || pc.lag > 2*c.p.ProbeInterval)
}

// backOff returns twice the time by which the patience exceeds ProbeInterval. It is the least time between two probes,
// and the least ack timeout.
func (c *Core) backOff() time.Duration { return 2 * max(0, c.patience()-c.p.ProbeInterval) }

// awaitsLastRound reports whether this round must start no probe, because of that of the last round.
func (c *Core) awaitsLastRound(now time.Time) bool {
	p, backOff := c.hearing.pace.round, c.backOff()
	if p == nil || !c.p.has(mechAdaptiveTimeout) {
		return false
	}
	inFlight := p == p.member.details().probe
	return now.Sub(p.sent) < backOff || inFlight && (now.Before(p.late) || backOff > 0 && p.nacks == 0)
}

// resume lets the next round wait for the probe that has begun anew after a pause. Otherwise each round
// would add one to the probes that a starved process begins again and again.
func (pc *pace) resume() {
	if pc.round != nil && pc.round.member.details().probe != nil {
		pc.round = pc.round.member.details().probe
	}
}

// giveUp remembers a probe that ends without an ack. After a nack it does not, because then only the target is slow.
func (pc *pace) giveUp(p *probe) {
	if last := &pc.unanswered; p.nacks == 0 {
		last[copy(last[:], last[1:])] = sentPing{p.seq, p.sent}
	}
}

// strayAck handles an ack that nothing waits for.
func (c *Core) strayAck(received time.Time, seq uint32) {
	for i, ping := range c.hearing.pace.unanswered {
		if ping.seq == seq && seq != 0 {
			c.hearing.pace.unanswered[i] = sentPing{}
			c.noteLag(received.Sub(ping.sent))
		}
	}
}
