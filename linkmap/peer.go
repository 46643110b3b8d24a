package linkmap

import (
	"math/bits"
	"time"

	"github.com/swimguard/memberlist"
)

// Peer is what a node's own probes say about the network path to one member. The zero value knows
// nothing.
type Peer struct {
	RTT      time.Duration // the smoothed round trip, without those that were slow
	Measured time.Time     // of the last sample

	deviation time.Duration
	samples   int
	probes    int    // how many bits of lost are valid
	lost      uint32 // a bit for each recent probe: 1 if its first ping was lost
	slowSince time.Time
}

// Loss returns the share of the last 32 probes whose first ping got no ack, and the number of these
// probes. Begin with a new Peer when a member returns from a failure, which is no loss.
func (p *Peer) Loss() (share float64, probes int) {
	return float64(bits.OnesCount32(p.lost)) / float64(max(1, p.probes)), p.probes
}

// Usual returns the range of a single round trip. It is zero until there are enough samples.
func (p *Peer) Usual() Range {
	if p.samples < peerSamples {
		return Range{}
	}
	spread := peerDeviations * p.deviation
	return Range{
		Low:  max(p.RTT-spread, p.RTT/2),               // a large deviation must not take it to zero
		High: p.RTT + max(spread, p.RTT/2, peerMargin), // a steady path has almost no deviation
	}
}

// Add takes a probe of the member, and reports whether its round trip is above the usual range. If
// all round trips stay slow for hours, they become the usual ones.
func (p *Peer) Add(probe memberlist.Probe) (slow bool) {
	if probe.Result >= memberlist.ProbeReceived {
		return false
	}
	p.lost <<= 1
	p.probes = min(p.probes+1, peerLossProbes)
	if probe.Result != memberlist.ProbeFirst {
		p.lost |= 1
		return false
	}
	p.Measured = probe.At
	if high := p.Usual().High; high > 0 && probe.RTT > high {
		if p.slowSince.IsZero() {
			p.slowSince = probe.At
		}
		if probe.At.Sub(p.slowSince) < newNormal {
			return true
		}
		p.samples = 0
	}
	if p.samples == 0 {
		p.RTT = probe.RTT
		p.deviation = probe.RTT / 4 // a guess, because one sample has no deviation
	}
	p.samples++
	p.slowSince = time.Time{}
	p.deviation += ((probe.RTT - p.RTT).Abs() - p.deviation) / deviationSmoothing
	p.RTT += (probe.RTT - p.RTT) / time.Duration(min(p.samples, rttSmoothing))
	return false
}
