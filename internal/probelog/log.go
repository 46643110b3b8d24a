package probelog

import (
	"iter"
	"math"
	"time"
)

// Log is a ring buffer of the newest records. The zero value stores nothing.
//
// A cursor is the sequence number of a record. Numbering starts at the node's start time in
// microseconds, so a cursor from before a restart is lower than that of every record.
type Log struct {
	ring   []Record // grows up to limit
	limit  int
	oldest int       // index of the oldest record in ring
	next   uint64    // cursor of the next record
	newest time.Time // time of the last record, rounded down to whole Ticks since the start
	span   int64     // the sum of Record.after over the ring
}

// MaxRecords bounds a Log to 2 MiB, and the time to answer a request to about a millisecond.
const MaxRecords = 1 << 18

// New returns a log that holds up to the given number of records.
func New(now time.Time, records int) Log {
	return Log{limit: min(records, MaxRecords), next: uint64(max(0, now.UnixMicro())), newest: now}
}

// On reports whether the log keeps any records.
func (l *Log) On() bool { return l.limit > 0 }

// Add adds a record, and drops the oldest if the log is full.
func (l *Log) Add(now time.Time, r Record) {
	if !l.On() {
		return
	}
	ticks := max(0, now.Sub(l.newest)/Tick)
	l.newest = l.newest.Add(ticks * Tick)
	for ; ticks > math.MaxUint16; ticks -= math.MaxUint16 {
		l.push(Record{after: math.MaxUint16, how: uint8(filler)})
	}
	r.after = uint16(ticks)
	l.push(r)
}

func (l *Log) push(r Record) {
	l.next++
	l.span += int64(r.after)
	if len(l.ring) == l.limit {
		l.span -= int64(l.ring[l.oldest].after)
		l.ring[l.oldest] = r
		l.oldest = (l.oldest + 1) % l.limit
		return
	}
	if len(l.ring) == cap(l.ring) { // grow by hand, because append could exceed the limit
		l.ring = append(make([]Record, 0, min(l.limit, max(32, 2*len(l.ring)))), l.ring...)
	}
	l.ring = append(l.ring, r)
}

// Size returns the bytes that the records take.
func (l *Log) Size() int { return cap(l.ring) * RecordLen }

// Next returns the cursor of the next record.
func (l *Log) Next() uint64 { return l.next }

// Entry is a record with its age.
type Entry struct {
	Record
	Age time.Duration
}

// Since yields the records from cursor on that are younger than maxAge, oldest first, each with its
// cursor. A cursor beyond the end of the log is treated as 0.
func (l *Log) Since(now time.Time, cursor uint64, maxAge time.Duration) iter.Seq2[uint64, Entry] {
	return func(yield func(uint64, Entry) bool) {
		wanted := len(l.ring)
		if cursor <= l.next {
			wanted = int(min(uint64(wanted), l.next-cursor))
		}
		n := 0
		age := now.Sub(l.newest)
		for ; n < wanted && age < maxAge; n++ {
			age += time.Duration(l.back(n).after) * Tick
		}
		for ; n > 0; n-- {
			r := l.back(n - 1)
			age -= time.Duration(r.after) * Tick
			if r.Result() != filler && !yield(l.next-uint64(n), Entry{r, age}) {
				return
			}
		}
	}
}

// back returns the nth record before the newest; back(0) is the newest.
func (l *Log) back(n int) Record {
	i := l.oldest - 1 - n
	if i < 0 {
		i += len(l.ring)
	}
	return l.ring[i]
}

// reach returns how far back the log goes.
func (l *Log) reach(now time.Time) time.Duration {
	return now.Sub(l.newest) + time.Duration(l.span)*Tick
}

// Ended is a probe that has just ended. RTT is valid only if Result is First.
type Ended struct {
	Node   string
	Result Result
	RTT    time.Duration
}
