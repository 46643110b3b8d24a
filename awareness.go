package memberlist

import "time"

// internal/swim/health.go, health_doubt.go and probe_rtt.go compute these values.

// GetHealthScore returns how unhealthy this node believes itself to be: 0 is healthy,
// Config.AwarenessMaxMultiplier-1 is worst. Its probes wait longer by this many
// ProbeIntervals (Lifeguard, Local Health Aware Probe). It takes constant time and no
// lock.
func (m *Memberlist) GetHealthScore() int { return int(m.health.Load()) }

// Doubtful reports whether this node doubts its own judgement. It does so when its probes
// fail one after the other, whichever member it probes, or when the members that it
// suspects refute one after the other. For a minute at most it then keeps most suspicions
// to itself. The cause may be its network or its host. Doubtful never waits.
func (m *Memberlist) Doubtful() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.swim.Doubtful(time.Now())
}

// RTT returns the smoothed round trip time of pings to the named member, or false if the
// member is unknown or was never measured. It never waits.
func (m *Memberlist) RTT(name string) (rtt time.Duration, ok bool) {
	why, _ := m.Explain(name)
	return why.RTT, why.RTT > 0
}
