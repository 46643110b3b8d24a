package gossip

import "time"

// The manual describes this under "A slow transport" in docs/protocol.md.

// A custom transport may open a connection for each packet. When it is slow or fails, more packets
// make that worse. So the program's broadcasts are then gossiped in fewer, fuller packets, unless
// updates about members travel with them. Each broadcast is still sent as often, and no full packet
// is left out.

// congestion holds the times until which the transport is considered slow, and failing.
type congestion struct {
	slowUntil, failingUntil time.Time
}

const (
	// After a slow write, the transport counts as slow for another slowFactor times the write's
	// duration, but at most until slowMost from now.
	slowFactor = 8
	slowMost   = time.Minute

	// failingFor is how long the transport is considered failing after a failed write.
	failingFor = time.Second
)

// WriteFailed records that the transport has failed to write gossip.
func (p *Pacer) WriteFailed(now time.Time) { p.congestion.failingUntil = now.Add(failingFor) }

// WriteWasSlow records that the transport has taken SlowWrite or longer to write gossip.
func (p *Pacer) WriteWasSlow(now time.Time, took time.Duration) {
	g := &p.congestion
	g.slowUntil = now.Add(min(max(0, g.slowUntil.Sub(now))+slowFactor*took, slowMost))
}

// Slow reports whether recent writes to the transport were slow.
func (p *Pacer) Slow(now time.Time) bool { return now.Before(p.congestion.slowUntil) }

// Congested reports whether recent writes to the transport were slow or have failed.
func (p *Pacer) Congested(now time.Time) bool {
	return p.Slow(now) || now.Before(p.congestion.failingUntil)
}
