package hooks

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueue is how many events wait for one handler.
	maxQueue = 1024

	// maxSerfQueue is how many events wait for Serf's handlers. These keep lists of servers, so the joins of a whole
	// large cluster must fit.
	maxSerfQueue = 16 * maxQueue
)

// queue has the events that wait. It is filled and closed under Runner.mu.
type queue struct {
	size int

	// alertsFirst is for a webhook. Its service may take only two events a second, and each start brings a join for
	// every member. So alerts overtake, and maxSerfQueue events other than messages fit.
	alertsFirst bool

	dropped atomic.Int64 // since the last line in the log

	mu          sync.Mutex
	changed     sync.Cond
	urgent      []*Event // with alertsFirst: the alerts, each behind the earlier events about its subject
	normal      []*Event
	nonMessages int // waiting events other than user events and queries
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

// push never waits. A full queue drops its oldest event, an urgent one last. It drops e itself if e is a message and an
// alert waits, because a flood of messages must not hide a failure.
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

// shift takes the oldest event of the first list that has one, or returns nil. It expects the lock.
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
