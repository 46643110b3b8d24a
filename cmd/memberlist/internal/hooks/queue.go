package hooks

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueue is how many events may wait for one handler.
	maxQueue = 1024

	// maxSerfQueue is how many events may wait for Serf's handlers. Such handlers often maintain
	// lists of servers, so the queue must hold a join for every member of a large cluster.
	maxSerfQueue = 16 * maxQueue
)

// queue holds the events that wait for a handler. push and close are called under Runner.mu. Below,
// a "message" is a user event or a query.
type queue struct {
	size int

	// alertsFirst puts the events that begin an alert first, and raises the limit for events other
	// than messages to maxSerfQueue. Webhooks need it: a service may accept only two events a
	// second, and each start of the agent queues a join for every member.
	alertsFirst bool

	dropped atomic.Int64 // events dropped since the last warning in the log

	mu      sync.Mutex
	changed sync.Cond
	// urgent is used only with alertsFirst. It has the events that begin an alert, each preceded by
	// the earlier events about the same member or finding.
	urgent      []*Event
	normal      []*Event
	nonMessages int // how many waiting events are not messages
	closed      bool
	movedAt     time.Time // when an event was last taken, or came into the empty queue
}

func newQueue(size int) *queue {
	q := &queue{size: size}
	q.changed.L = &q.mu
	return q
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Broadcast()
}

// push adds e, and never blocks. A full queue drops its oldest normal event, or its oldest urgent
// one if there is no other. But if e is a message and other kinds of events wait, it drops e,
// because a flood of messages must not hide a failure.
func (q *queue) push(e *Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.urgent)+len(q.normal) == 0 {
		q.movedAt = time.Now()
	}
	size := q.size
	if q.alertsFirst && !e.isMessage() {
		size = maxSerfQueue
	}
	if len(q.urgent)+len(q.normal) >= size {
		q.countDrop()
		if e.isMessage() && q.nonMessages > 0 {
			return
		}
		q.shift(&q.normal, &q.urgent)
	}
	q.countNonMessage(e, 1)
	q.normal = append(q.normal, e)
	if q.alertsFirst && e.beginsAlert() {
		for _, waiting := range q.normal {
			if e.sharesSubject(waiting) {
				q.urgent = append(q.urgent, waiting)
			}
		}
		q.normal = slices.DeleteFunc(q.normal, e.sharesSubject)
	}
	q.changed.Signal()
}

// shift removes and returns the oldest event of the first non-empty list, or returns nil. The
// caller holds q.mu.
func (q *queue) shift(lists ...*[]*Event) *Event {
	for _, list := range lists {
		if events := *list; len(events) > 0 {
			e := events[0]
			events[0], *list = nil, events[1:]
			q.countNonMessage(e, -1)
			return e
		}
	}
	return nil
}

// next waits for an event. It returns nil when q is closed and empty.
func (q *queue) next() *Event {
	q.mu.Lock()
	defer q.mu.Unlock()
	for {
		if e := q.shift(&q.urgent, &q.normal); e != nil || q.closed {
			q.movedAt = time.Now()
			return e
		}
		q.changed.Wait()
	}
}

// all yields the events until q is closed and empty.
func (q *queue) all(yield func(*Event) bool) {
	for e := q.next(); e != nil && yield(e); {
		e = q.next()
	}
}

func (q *queue) countDrop() {
	q.dropped.Add(1)
	count("dropped", 1)
}

func (q *queue) countNonMessage(e *Event, n int) {
	if !e.isMessage() {
		q.nonMessages += n
	}
}
