package gossip

import "time"

// A custom transport may open a connection for each packet. When it is slow or fails, more packets
// make that worse. So rounds that carry only broadcasts of the Delegate get fewer and fuller packets.
// Each broadcast is still sent as often, and a round with full packets keeps all of them.

// congestion says until when the transport counts as slow, and as failing.
type congestion struct {
	slowUntil, failingUntil time.Time
}

const (
	// Each slow write extends slowUntil by slowFactor times its duration, to at most slowMost from now.
	slowFactor = 8
	slowMost   = time.Minute

	// failingFor is how long a failed write counts.
	failingFor = time.Second
)

// WriteFailed says that the transport has failed to write gossip.
func (p *Pacer) WriteFailed(now time.Time) { p.congestion.failingUntil = now.Add(failingFor) }

// WriteWasSlow says that the transport has taken SlowWrite or longer to write gossip.
func (p *Pacer) WriteWasSlow(now time.Time, took time.Duration) {
	g := &p.congestion
	g.slowUntil = now.Add(min(max(0, g.slowUntil.Sub(now))+slowFactor*took, slowMost))
}

// Slow reports whether the transport counts as slow.
func (p *Pacer) Slow(now time.Time) bool { return now.Before(p.congestion.slowUntil) }

// Congested reports whether the transport counts as slow or as failing.
func (p *Pacer) Congested(now time.Time) bool {
	return p.Slow(now) || now.Before(p.congestion.failingUntil)
}
