package broadcast

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

const (
	// Send is refused from busyBacklog bytes on, which take a second at the normal pace, unless
	// fewer than ownRoom of them are this node's. So the senders that fill the queues are slowed
	// down, and no others. fullBacklog bounds the sum if very many members send: see refusesOwn.
	// Forwarded messages have more room, because their senders get no error.
	//
	// From maxBacklog on, messages are not forwarded. That can cause Missed if over 16 members fill
	// their queues in the same instant.
	busyBacklog = 256 << 10
	ownRoom     = 32 << 10
	fullBacklog = maxBacklog / 2
	maxBacklog  = 16 * busyBacklog

	// Full packets leave at the pace of the outbox. Others leave at once after a quiet time, up to burst of them, and then
	// every batchInterval, so that steady messages share packets.
	batchInterval = 200 * time.Millisecond
	burst         = 8

	// A process that wakes late makes up for up to maxOverdue packets of the normal pace. So it keeps
	// that pace although a CPU limit stops it for most of every 100 ms. Of the quick pace it makes up
	// only for the last normalInterval, because on a busy CPU longer bursts exceed maxWrites. Digests and
	// acks are then dropped too, and the cluster stays slow.
	maxOverdue = 20
)

// outbox has the records that wait for a batch.
type outbox struct {
	records   []*record
	costs     []cost    // of each record
	waiting   cost      // of all
	pushed    uint64    // records so far
	urgent    uint64    // that many of the first records do not wait for others
	last      time.Time // of the last packet
	slot      time.Time // when the last packet would have left if the process were never late
	busyUntil time.Time // moves on by batchInterval with each packet
	rate      sendRate
}

// cost counts bytes.
type cost struct{ all, own int }

func (o *outbox) push(now time.Time, r *record, isOwn bool) {
	if o.waiting.all < maxPacket { // a quiet time leaves nothing to make up for
		o.slot = swim.MaxTime(o.slot, now.Add(-normalInterval))
	}
	c := cost{all: len(r.encode(now))}
	if isOwn {
		c.own = c.all
	}
	o.records = append(o.records, r)
	o.costs = append(o.costs, c)
	o.waiting.all += c.all
	o.waiting.own += c.own
	o.pushed++
}

func (o *outbox) taken() uint64 { return o.pushed - uint64(len(o.records)) }

// expedite lets the records that wait leave as soon as full packets would.
func (o *outbox) expedite() { o.urgent = o.pushed }

// due returns when the next packet may leave, if there are records.
func (o *outbox) due(room int) (time.Time, bool) {
	due := o.slot.Add(o.rate.interval())
	mayWait := o.waiting.all < room && o.taken() >= o.urgent
	if affordable := o.busyUntil.Add(-(burst - 1) * batchInterval); mayWait && affordable.After(due) {
		due = affordable
	}
	return due, len(o.records) > 0
}

// take returns a packet with the oldest records, and at least one.
func (o *outbox) take(now time.Time, room int) []byte {
	packet, n := pack(now, o.records, room)
	for _, c := range o.costs[:n] {
		o.waiting.all -= c.all
		o.waiting.own -= c.own
	}
	clear(o.records[:n])
	o.records, o.costs = o.records[n:], o.costs[n:]
	interval := o.rate.interval()
	if now.Sub(o.slot) > normalInterval {
		interval = normalInterval
	}
	o.slot = swim.MaxTime(o.slot, now.Add(-maxOverdue*normalInterval)).Add(interval)
	if o.slot.After(now) {
		o.slot = now
	}
	o.last = now
	o.busyUntil = now.Add(min(max(0, o.busyUntil.Sub(now))+batchInterval, burst*batchInterval))
	return packet
}
