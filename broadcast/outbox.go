package broadcast

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

const (
	// Limits on the bytes in the outbox. Send fails once it holds busyBacklog (one second at the
	// normal rate). At least ownRoom of that must be this node's, so that only heavy senders are
	// slowed down. If very many members send, Send also fails at fullBacklog.
	//
	// Forwarded messages have more room, because their senders get no error. They are dropped at
	// maxBacklog, which can cause Missed if over 16 members fill their queues in the same instant.
	busyBacklog = 256 << 10
	ownRoom     = 32 << 10
	fullBacklog = maxBacklog / 2
	maxBacklog  = 16 * busyBacklog

	// Full packets leave at the outbox's rate. Partly filled ones leave every batchInterval, so
	// that a steady stream of messages shares packets. After an idle time, up to burst of them
	// leave at once.
	batchInterval = 200 * time.Millisecond
	burst         = 8

	// maxOverdue is how many packets a process that wakes late may send at once. That keeps up
	// normalRate even if a CPU limit stops the process for most of every 100 ms. At quickRate, only
	// normalInterval of delay is made up. Longer bursts would exceed maxWrites on a busy CPU and
	// crowd out acks, which would keep the cluster slow.
	maxOverdue = 20
)

// outbox queues the records that this node sends or forwards to its peers. A batch is one packet of
// them.
type outbox struct {
	records   []*record
	costs     []cost    // size of each record
	waiting   cost      // sum of costs
	pushed    uint64    // number of records ever pushed
	urgent    uint64    // until this many records are taken, none waits for a full packet
	last      time.Time // when the last packet left
	slot      time.Time // when the last packet would have left if the process were never late
	busyUntil time.Time // rate limiter for partly filled packets; each packet adds batchInterval
	rate      sendRate
}

// cost is a size in bytes, and the part of it that is this node's own records.
type cost struct{ all, own int }

func (o *outbox) push(now time.Time, r *record, isOwn bool) {
	if o.waiting.all < maxPacket { // do not make up for an idle time with a burst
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

// expedite lets the queued records leave without waiting for more to fill the packet.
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

// take removes the oldest records, at least one, and returns them as a packet.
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
