package memberlist

import "time"

// internal/swim/health and internal/swim/core compute these values.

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
