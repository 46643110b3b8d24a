package broadcast

import "slices"

// backlog holds the messages that wait for Options.Receive, the oldest first. A message from a
// packet is held (not yet deliverable) until Memberlist calls Release, and is then due. That keeps
// it in order with the direct messages of NotifyMsg, which overtake it only if over 32 messages are
// held.
//
// Once longBacklog messages wait, the senders slow down to 200 packets a second: 200 messages of
// 1,000 bytes, or about 5,000 of 20 bytes. A message that does not fit into keepBytes causes
// Missed.
type backlog struct {
	records []*record
	bytes   int
	due     int // how many of the first records may be delivered now
}

// hold appends r, which pop will not return before a call of release. It reports whether r fitted.
func (q *backlog) hold(r *record) bool { return q.insert(len(q.records), r) }

// addDue queues r for delivery now, ahead of the records that wait for release. It reports whether
// r fitted.
func (q *backlog) addDue(r *record) bool {
	hasRoom := q.insert(q.due, r)
	if hasRoom {
		q.due++
	}
	return hasRoom
}

// insert adds r at index i, if it fits. The backlog has the same byte limit as the message store,
// because both point to the same records.
func (q *backlog) insert(i int, r *record) bool {
	if q.bytes+r.cost() > keepBytes {
		return false
	}
	q.records = slices.Insert(q.records, i, r)
	q.bytes += r.cost()
	return true
}

// release allows n more messages to be delivered, and reports whether any can be delivered now.
func (q *backlog) release(n int) bool {
	q.due = min(q.due+n, len(q.records))
	return q.due > 0
}

// pop removes and returns the first deliverable message, or nil.
func (q *backlog) pop() *record {
	if q.due == 0 {
		return nil
	}
	q.due--
	r := q.records[0]
	q.records[0] = nil
	q.records = q.records[1:]
	if len(q.records) == 0 {
		q.records = nil
	}
	q.bytes -= r.cost()
	return r
}
