package broadcast

import "time"

// The pace of the outbox is backpressure from hop to hop. Each ack tells how many bytes wait in its sender's outbox. A
// node holds back while a peer has a window more than itself. Then its own outbox grows, and so on up to the senders,
// whose Send fails. The node with the fullest outbox never holds back, so the members cannot block each other.
//
//	a peer's outbox is a window fuller   heldPause    58 KB a second
//	a peer has not acknowledged lately   fullPause    230 KB a second
//	otherwise                            quickPause   1 MB a second
//
// A node that holds back still sends, and an ack counts for reportLasts only, so no member can stall the others.
//
// Without a recent ack, the quick pace could fill a slow link, and the pings of the membership would wait behind the
// batches. A digest waits in the same queue.
const (
	window      = 64 << 10
	reportLasts = time.Second

	quickFor         = 100 * time.Millisecond // after the acknowledged digest was sent
	quickDigestPause = quickFor / 3
)

// pace is how quickly full packets leave the outbox.
type pace uint8

const (
	normalPace pace = iota
	quickPace
	heldPace
)

const (
	quickPause = time.Millisecond
	fullPause  = 5 * time.Millisecond
	heldPause  = 4 * fullPause
)

// pause returns the time between two full packets.
func (p pace) pause() time.Duration {
	return [...]time.Duration{normalPace: fullPause, quickPace: quickPause, heldPace: heldPause}[p]
}

// setPace chooses the pace of the outbox, and asks for the acks that the next choice needs.
func (c *core) setPace(now time.Time) {
	o := &c.outbox
	isBusy := o.waiting.all >= c.room && now.Sub(o.last) < max(fullPause, 2*o.pace.pause())
	isQuick, isHeld := len(c.peers) > 0, false
	for _, p := range c.peers {
		isQuick = isQuick && now.Sub(p.confirmed) < quickFor
		isFuller := p.queued > uint64(o.waiting.all)+window
		isHeld = isHeld || (isFuller && now.Sub(p.acked) < reportLasts)
		mayAsk := p.hasPackage && p.unanswered == 0 && now.Sub(p.sent) >= quickDigestPause
		if isBusy && mayAsk && c.isBehind(p) {
			c.sendDigest(now, p, false)
		}
	}
	switch {
	case isHeld:
		o.pace = heldPace
	case isQuick:
		o.pace = quickPace
	default:
		o.pace = normalPace
	}
}
