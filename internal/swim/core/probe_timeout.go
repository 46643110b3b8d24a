package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// roundTripOf returns m's round trip, or that of all members if m's was not measured.
func (c *Core) roundTripOf(m *member) table.RoundTrip {
	if m.RTT.Mean == 0 {
		return c.rtt
	}
	return m.RTT
}

// ackTimeout returns how long to wait for m's ack before this node does more:
// ProbeTimeout, or less if m is known to answer faster. While m has not been measured,
// the round trips of all members count. The time grows with this node's health score
// (Lifeguard, LHA-Probe). Only in an overload is it longer than ProbeTimeout: see package health.
func (c *Core) ackTimeout(m *member) time.Duration {
	return max(c.baseAckTimeout(m), c.health.BackOff())
}

// baseAckTimeout is ackTimeout without the time for an overload. It applies after a wire has broken, which no overload explains.
func (c *Core) baseAckTimeout(m *member) time.Duration {
	longest := c.p.ProbeTimeout
	rtt := c.roundTripOf(m)
	if !c.p.Has(swim.MechAdaptiveTimeout) || rtt.Mean == 0 {
		return longest
	}
	return min(longest, max(c.p.ShortestAckTimeout(), c.health.Scale(rtt.Timeout())))
}
