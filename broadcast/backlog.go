package broadcast

// backlog has the messages that wait for Options.Receive, the oldest first.
type backlog struct {
	records []*record
	bytes   int
}

// push reports whether there is room for r. The backlog holds as much as the store, with which it shares the records.
func (q *backlog) push(r *record) bool {
	if q.bytes+r.cost() > keepBytes {
		return false
	}
	q.records = append(q.records, r)
	q.bytes += r.cost()
	return true
}

// pop returns nil if no message waits.
func (q *backlog) pop() *record {
	if len(q.records) == 0 {
		q.records = nil
		return nil
	}
	r := q.records[0]
	q.records[0] = nil
	q.records = q.records[1:]
	q.bytes -= r.cost()
	return r
}
