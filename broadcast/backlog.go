package broadcast

import "slices"

// backlog has the messages that wait for Options.Receive, the oldest first.
//
// Direct messages overtake them if there are over 32. From longBacklog on, the senders slow down to
// 200 packets a second, which hold 200 messages of 1,000 bytes, or about 5,000 of 20 bytes. Beyond
// keepBytes, counted by record.cost, further messages cause Missed.
type backlog struct {
	records []*record
	bytes   int
	due     int // so many of the first records have had their turn among the calls of NotifyMsg
}

// hold adds r, which waits for release. It reports whether there is room.
func (q *backlog) hold(r *record) bool { return q.insert(len(q.records), r) }

// addDue is hold for a record that is due at once.
func (q *backlog) addDue(r *record) bool {
	hasRoom := q.insert(q.due, r)
	if hasRoom {
		q.due++
	}
	return hasRoom
}

// insert takes as much as the store, with which the backlog shares the records.
func (q *backlog) insert(i int, r *record) bool {
	if q.bytes+r.cost() > keepBytes {
		return false
	}
	q.records = slices.Insert(q.records, i, r)
	q.bytes += r.cost()
	return true
}

// release makes n further messages due, and reports whether any is.
func (q *backlog) release(n int) bool {
	q.due = min(q.due+n, len(q.records))
	return q.due > 0
}

// pop returns nil if no message is due.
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
