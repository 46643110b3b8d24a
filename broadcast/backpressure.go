package broadcast

import "time"

// The manual describes this under "Backpressure for broadcasts" in docs/protocol.md.

// Backpressure keeps fast senders from overrunning slow members. It works from hop to hop. Each ack
// reports how many bytes wait in the peer's outbox. While that exceeds this node's own outbox by
// more than window, this node drops to the normal rate. Its own outbox then grows and slows the
// nodes before it, and so on back to the senders, whose Send fails.
//
//	a peer's outbox is fuller by window   normalRate   230 KB a second
//	a peer's Receive is far behind        normalRate
//	a peer has not acked within quickFor  normalRate
//	otherwise                             quickRate    1 MB a second
//
// There is no lower rate, so no member can slow the others below 200 packets a second. If a member
// forwards less, its outbox overflows, and its peers get the messages from other members.
//
// The quick rate needs recent acks, because it could fill a slow link and delay memberlist's pings.
// Digests wait on that link too, so late acks reveal the congestion.
//
// The normal rate waits for no acks, so it can overrun a link below 230 KB a second, and cause
// Missed.
const (
	window = 64 << 10

	// quickFor is how long an acked digest allows fast sending, from when the digest was sent.
	quickFor            = 100 * time.Millisecond
	quickDigestInterval = quickFor / 3

	// The senders are slowed down once longBacklog messages wait for Receive. Messages already
	// queued on other members still arrive, and need room. Short ones grow severalfold on arrival,
	// so the limit counts messages, not bytes, which leaves more room for them.
	longBacklog = 8000
)

// sendRate is how quickly full packets leave the outbox.
type sendRate uint8

const (
	normalRate sendRate = iota
	quickRate
)

const (
	quickInterval  = time.Millisecond
	normalInterval = 5 * time.Millisecond
)

// interval returns the time between two full packets.
func (p sendRate) interval() time.Duration {
	if p == quickRate {
		return quickInterval
	}
	return normalInterval
}

// queuedForAck returns the outbox size, in bytes, that this node reports in its acks.
func (c *core) queuedForAck() uint64 {
	if c.unreceived >= longBacklog {
		return 2 * maxBacklog // exceeds any outbox by more than window, so the peers slow down
	}
	return uint64(c.outbox.waiting.all)
}

// setRate chooses how fast to send. The higher rate needs recent acks from all peers, so under load
// setRate also sends extra digests (summaries that peers acknowledge).
func (c *core) setRate(now time.Time) {
	o := &c.outbox
	isBusy := o.waiting.all >= c.room && now.Sub(o.last) < max(normalInterval, 2*o.rate.interval())
	isQuick := len(c.peers) > 0
	for _, p := range c.peers {
		isFuller := p.queued > uint64(o.waiting.all)+window
		isQuick = isQuick && !isFuller && now.Sub(p.confirmed) < quickFor
		mayAsk := p.hasPackage && p.unanswered == 0 && now.Sub(p.sent) >= quickDigestInterval
		if isBusy && mayAsk && c.isBehind(p) {
			c.sendDigest(now, p, false)
		}
	}
	o.rate = normalRate
	if isQuick {
		o.rate = quickRate
	}
}
