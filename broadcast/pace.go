package broadcast

import "time"

// The quick pace of the outbox could fill a slow link, and the pings of the membership would wait behind the batches.
// A digest waits in the same queue. So the pace is quick only while each peer has acknowledged a recent digest.
const (
	quickFor         = 100 * time.Millisecond // after that digest was sent
	quickDigestPause = quickFor / 3
)

// setPace chooses the pace of the outbox, and asks for the acks that the quick pace needs.
func (c *core) setPace(now time.Time) {
	needsQuickPace := c.outbox.waiting.all >= c.room && now.Sub(c.outbox.last) < fullPause
	isQuick := len(c.peers) > 0 && len(c.peers) == len(c.roster.running)-1 // or a slow member could overflow unseen
	for _, p := range c.peers {
		isQuick = isQuick && now.Sub(p.confirmed) < quickFor
		mayAsk := p.hasPackage && p.unanswered == 0 && now.Sub(p.sent) >= quickDigestPause
		if needsQuickPace && mayAsk && c.isBehind(p) {
			c.sendDigest(now, p, false)
		}
	}
	c.outbox.isQuick = isQuick
}
