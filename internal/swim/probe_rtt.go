package swim

import "time"

// roundTrip estimates how long a member takes to answer, as TCP does (Jacobson 1988):
// with a smoothed mean and a smoothed deviation.
type roundTrip struct {
	mean, deviation uint32 // microseconds; a mean of 0 means that nothing was measured
}

// observe adds one measured round trip.
func (r *roundTrip) observe(rtt time.Duration) {
	x := uint32(min(max(rtt.Microseconds(), 1), 1<<30))
	if r.mean == 0 {
		r.mean, r.deviation = x, x/2
		return
	}
	diff := int64(x) - int64(r.mean)
	r.mean = uint32(max(int64(r.mean)+diff/8, 1))
	if diff < 0 {
		diff = -diff
	}
	r.deviation = uint32(int64(r.deviation) + (diff-int64(r.deviation))/4)
}

// average returns the mean, or 0 if nothing was measured.
func (r roundTrip) average() time.Duration { return time.Duration(r.mean) * time.Microsecond }

// timeout returns after how long an answer is late. A healthy member hardly ever is.
func (r roundTrip) timeout() time.Duration {
	return r.average() + 4*time.Duration(r.deviation)*time.Microsecond
}

// roundTripOf returns m's round trip, or that of all members if m's was not measured.
func (c *Core) roundTripOf(m *member) roundTrip {
	if m.rtt.mean == 0 {
		return c.rtt
	}
	return m.rtt
}

// ackTimeout returns how long to wait for m's ack before this node does more:
// ProbeTimeout, or less if m is known to answer faster. While m has not been measured,
// the round trips of all members count. The time grows with this node's health score
// (Lifeguard, LHA-Probe). Only in an overload is it longer than ProbeTimeout: see pace.
func (c *Core) ackTimeout(m *member) time.Duration { return max(c.usualAckTimeout(m), c.backOff()) }

// usualAckTimeout is ackTimeout without the time for an overload. It applies after a wire has broken, which no overload explains.
func (c *Core) usualAckTimeout(m *member) time.Duration {
	longest, rtt := c.p.ProbeTimeout, c.roundTripOf(m)
	if !c.p.has(mechAdaptiveTimeout) || rtt.mean == 0 {
		return longest
	}
	return min(longest, max(c.p.shortestAckTimeout(), c.health.scale(rtt.timeout())))
}

// ackTimeoutDivisor keeps ackTimeout from falling below ProbeTimeout/ackTimeoutDivisor,
// because a garbage collection or a busy scheduler at the target is not a failure.
const ackTimeoutDivisor = 5

func (p *Params) shortestAckTimeout() time.Duration { return p.ProbeTimeout / ackTimeoutDivisor }
