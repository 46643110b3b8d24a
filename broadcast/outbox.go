package broadcast

import (
	"slices"
	"time"
)

const (
	// Send is refused from ownBacklog bytes on, which take a second. The messages of others have more room, because
	// their senders get no error.
	ownBacklog = 256 << 10
	maxBacklog = 8 * ownBacklog

	// A full packet may leave every fullPause. Others leave at once after a quiet time, up to burst of them, and then
	// every batchPause, so that steady messages share packets.
	fullPause  = 5 * time.Millisecond
	batchPause = 200 * time.Millisecond
	burst      = 8

	// maxWrites bounds the packets to one member that a slow transport has not finished.
	maxWrites = 32
)

// outbox has the records that wait for a packet, and the packets that wait for the transport.
type outbox struct {
	records [][]byte
	bytes   int
	pushed  uint64    // records so far
	last    time.Time // of the last packet
	paid    time.Time // moves on by batchPause with each packet
	writes  []write
}

// write is a packet on its way to the transport.
type write struct {
	to    string
	after uint64 // how many records were pushed before those of the packet
}

func (o *outbox) push(record []byte) {
	o.records = append(o.records, record)
	o.bytes += len(record)
	o.pushed++
}

func (o *outbox) taken() uint64 { return o.pushed - uint64(len(o.records)) }

// due returns when the next packet may leave, if there are records.
func (o *outbox) due(room int) (time.Time, bool) {
	due := o.last.Add(fullPause)
	if affordable := o.paid.Add(-(burst - 1) * batchPause); o.bytes < room && affordable.After(due) {
		due = affordable
	}
	return due, len(o.records) > 0
}

// take returns a packet with the oldest records, and at least one.
func (o *outbox) take(now time.Time, room int) []byte {
	packet, size := []byte(magic), 0
	for len(o.records) > 0 && (size == 0 || size+len(o.records[0]) <= room) {
		packet = append(packet, o.records[0]...)
		size += len(o.records[0])
		o.records[0] = nil
		o.records = o.records[1:]
	}
	o.bytes -= size
	o.last = now
	o.paid = now.Add(min(max(0, o.paid.Sub(now))+batchPause, burst*batchPause))
	return packet
}

// begin notes a write, unless too many to that member are unfinished.
func (o *outbox) begin(w write) bool {
	unfinished := 0
	for _, other := range o.writes {
		if other.to == w.to {
			unfinished++
		}
	}
	if unfinished >= maxWrites || len(o.writes) >= 4*copies*maxWrites {
		return false
	}
	o.writes = append(o.writes, w)
	return true
}

func (o *outbox) end(w write) {
	i := slices.Index(o.writes, w)
	o.writes = slices.Delete(o.writes, i, i+1)
}

// hasWritten reports whether the transport has got that many of the first records.
func (o *outbox) hasWritten(records uint64) bool {
	return o.taken() >= records && !slices.ContainsFunc(o.writes, func(w write) bool { return w.after < records })
}
