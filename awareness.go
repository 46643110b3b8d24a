package memberlist

import "time"

// This file only reads the health score (Lifeguard's "awareness") and round-trip times. The logic
// is in:
//
//	internal/swim/health/health.go     the score, and a list of all signs of bad local health
//	internal/swim/health/isolation.go  why a node that receives nothing delays dead messages
//	internal/swim/core/health.go       what the protocol does while local health is bad
//	internal/swim/table/member.go      the smoothed round-trip time of each member

// GetHealthScore returns how unhealthy this node believes itself to be: 0 is healthy,
// Config.AwarenessMaxMultiplier-1 is worst. Its probes wait longer by this many
// ProbeIntervals (Lifeguard, Local Health Aware Probe). It takes constant time and no
// lock.
func (m *Memberlist) GetHealthScore() int {
	if m.life == nil { // a zero Memberlist
		return 0
	}
	return m.driver.Health()
}

// RTT returns the smoothed round trip time of pings to the named member, or false if the
// member is unknown or was never measured. It never waits.
func (m *Memberlist) RTT(name string) (rtt time.Duration, ok bool) {
	why, _ := m.Explain(name)
	return why.RTT, why.RTT > 0
}
