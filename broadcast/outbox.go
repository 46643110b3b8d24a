package broadcast

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

const (
	// Send is refused from busyBacklog bytes on, which take a second at the normal pace, unless fewer than ownRoom of them are this node's.
	// So the senders that fill the queues are slowed down, and no others. From fullBacklog on it is always refused, however
	// many members send. Forwarded messages have more room, because their senders get no error.
	busyBacklog = 256 << 10
	ownRoom     = 32 << 10
	fullBacklog = maxBacklog / 2
	maxBacklog  = 16 * busyBacklog

	// Full packets leave at the pace of the outbox. Others leave at once after a quiet time, up to burst of them, and then
	// every batchPause, so that steady messages share packets.
	batchPause = 200 * time.Millisecond
	burst      = 8
)

// outbox has the records that wait for a batch.
type outbox struct {
	records []*record
	costs   []cost    // of each record
	waiting cost      // of all
	pushed  uint64    // records so far
	urgent  uint64    // that many of the first records do not wait for others
	last    time.Time // of the last packet
	paid    time.Time // moves on by batchPause with each packet
	pace    pace
}

// cost counts bytes.
type cost struct{ all, own int }

func (o *outbox) push(now time.Time, r *record, isOwn bool) {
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

func (o *outbox) refusesOwn() bool {
	hasHadItsShare := o.waiting.all >= busyBacklog && o.waiting.own >= ownRoom
	return hasHadItsShare || o.waiting.all >= fullBacklog
}

func (o *outbox) taken() uint64 { return o.pushed - uint64(len(o.records)) }

// hurry lets the records that wait leave as soon as full packets would.
func (o *outbox) hurry() { o.urgent = o.pushed }

// due returns when the next packet may leave, if there are records.
func (o *outbox) due(room int) (time.Time, bool) {
	due := o.last.Add(o.pace.pause())
	mayWait := o.waiting.all < room && o.taken() >= o.urgent
	if affordable := o.paid.Add(-(burst - 1) * batchPause); mayWait && affordable.After(due) {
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
	// A process that wakes late makes up for the quick packets of one fullPause.
	o.last = swim.MaxTime(o.last.Add(o.pace.pause()), now.Add(o.pace.pause()-fullPause))
	if o.last.After(now) {
		o.last = now
	}
	o.paid = now.Add(min(max(0, o.paid.Sub(now))+batchPause, burst*batchPause))
	return packet
}
