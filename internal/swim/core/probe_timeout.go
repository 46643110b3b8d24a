package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// roundTripOf returns m's round-trip time, or the estimate across all members if m's has not been
// measured.
func (c *Core) roundTripOf(m *member) table.RoundTrip {
	if m.RTT.Mean == 0 {
		return c.rtt
	}
	return m.RTT
}

// ackTimeout returns how long to wait for m's ack before taking further steps: ProbeTimeout, or
// less if m is known to answer faster. Until m has been measured, the round-trip time across all
// members is used. The timeout grows with this node's health score (Lifeguard, LHA-Probe). It
// exceeds ProbeTimeout only while this node backs off in an overload.
func (c *Core) ackTimeout(m *member) time.Duration {
	return max(c.baseAckTimeout(m), c.health.BackOff())
}

// baseAckTimeout is ackTimeout without the extra time that an overloaded node allows. It is used
// after an idle TCP connection has broken, because overload does not break connections.
func (c *Core) baseAckTimeout(m *member) time.Duration {
	longest := c.p.ProbeTimeout
	rtt := c.roundTripOf(m)
	if !c.p.Has(swim.MechAdaptiveTimeout) || rtt.Mean == 0 {
		return longest
	}
	return min(longest, max(c.p.ShortestAckTimeout(), c.health.Scale(rtt.Timeout())))
}
