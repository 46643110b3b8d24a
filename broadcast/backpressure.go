package broadcast

import "time"

// The pace of the outbox is backpressure from hop to hop. Each ack tells how many bytes wait in its
// sender's outbox. A node gives up the quick pace while a peer has a window more than itself. Then
// its own outbox grows, and so on up to the senders, whose Send fails.
//
//	a peer's outbox is a window fuller   normalInterval    230 KB a second
//	a peer's Receive is far behind       normalInterval
//	a peer has not acknowledged lately   normalInterval
//	otherwise                            quickInterval   1 MB a second
//
// No pace is slower, so no member can push the others below 200 packets a second. The outbox of a
// member that forwards less overflows, and its peers get the messages from other members.
//
// Without a recent ack, the quick pace could fill a slow link, and the pings of the membership
// would wait behind the batches. A digest waits in the same queue.
//
// The slowest pace waits for no acks, so it can overrun a link below 230 KB a second, and cause
// Missed.
const (
	window = 64 << 10

	quickFor            = 100 * time.Millisecond // after the acknowledged digest was sent
	quickDigestInterval = quickFor / 3

	// Receive is far behind from longBacklog messages on. The rest of the backlog must take what is
	// in the members' outboxes by then. The limit counts messages, which leaves more room for short
	// ones: they take several times as many bytes in the backlog as in an outbox.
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

// queuedForAck returns the length of the queue that an ack reports.
func (c *core) queuedForAck() uint64 {
	if c.unreceived >= longBacklog {
		return 2 * maxBacklog // over a window more than any outbox holds
	}
	return uint64(c.outbox.waiting.all)
}

// setRate chooses the pace of the outbox, and asks for the acks that the next choice needs.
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
