package hooks

import "sync/atomic"

const (
	// maxQueue is how many events wait for one handler.
	maxQueue = 1024

	// maxSerfQueue is how many events wait for Serf's handlers. These keep lists of servers, so the joins of a whole
	// large cluster must fit.
	maxSerfQueue = 16 * maxQueue
)

// queue has the events that wait. It is filled and closed under Runner.mu.
type queue struct {
	events  chan *Event
	alerts  atomic.Int64 // waiting events other than user events and queries
	dropped atomic.Int64 // since the last line in the log
}

func newQueue(size int) *queue { return &queue{events: make(chan *Event, size)} }

func (q *queue) close() { close(q.events) }

// push never waits. A full queue drops its oldest event, or e itself if e is a message and an
// alert waits, because a flood of messages must not hide a failure.
func (q *queue) push(e *Event) {
	if len(q.events) == cap(q.events) {
		if e.isMessage() && q.alerts.Load() > 0 {
			q.countDrop()
			return
		}
		select {
		case oldest := <-q.events:
			q.countAlert(oldest, -1)
			q.countDrop()
		default:
		}
	}
	q.countAlert(e, 1)
	q.events <- e
}

// all yields the events until q is closed and empty.
func (q *queue) all(yield func(*Event) bool) {
	for e := range q.events {
		if q.countAlert(e, -1); !yield(e) {
			return
		}
	}
}

func (q *queue) countDrop() {
	q.dropped.Add(1)
	count("dropped", 1)
}

func (q *queue) countAlert(e *Event, n int64) {
	if !e.isMessage() {
		q.alerts.Add(n)
	}
}
