// Package deadline keeps deadlines in a min-heap whose entries can be moved
// and removed in place. It neither reads a clock nor starts a timer.
package deadline

import "time"

// Item is a deadline and a value. Make it a field of the struct that it belongs to, so
// that scheduling allocates nothing. The zero value is not scheduled.
type Item[T any] struct {
	Value T
	at    time.Time
	pos   int // index in the heap plus one; 0 when not scheduled
}

// Scheduled reports whether the item is in a queue.
func (it *Item[T]) Scheduled() bool { return it.pos != 0 }

// At returns when the item is due, if it is scheduled.
func (it *Item[T]) At() time.Time { return it.at }

// Queue is a min-heap of items. The zero value is empty. The order of items that are due
// at the same time depends only on the calls made, so a simulation can be repeated. A
// Queue is not safe for concurrent use.
type Queue[T any] struct{ heap []*Item[T] }

func (q *Queue[T]) Len() int { return len(q.heap) }

// Next returns the earliest deadline, or the zero time when there is none.
func (q *Queue[T]) Next() time.Time {
	if len(q.heap) == 0 {
		return time.Time{}
	}
	return q.heap[0].at
}

// Set schedules or reschedules the item for the time at, or for now if at has passed. So an item is
// never overdue when it is set, and an item that is handled late shows that the queue's owner was
// not running.
func (q *Queue[T]) Set(now time.Time, it *Item[T], at time.Time) {
	if at.Before(now) {
		at = now
	}
	it.at = at
	if it.pos == 0 {
		q.heap = append(q.heap, it)
		it.pos = len(q.heap)
	}
	i := it.pos - 1
	if !q.up(i) {
		q.down(i)
	}
}

// Remove unschedules the item; it does nothing when the item is not scheduled.
func (q *Queue[T]) Remove(it *Item[T]) {
	if it.pos == 0 {
		return
	}
	i := it.pos - 1
	last := len(q.heap) - 1
	q.swap(i, last)
	q.heap[last] = nil
	q.heap = q.heap[:last]
	it.pos = 0
	if i < last && !q.up(i) {
		q.down(i)
	}
}

// Pop removes and returns the earliest item if it is due at now or before,
// otherwise nil.
func (q *Queue[T]) Pop(now time.Time) *Item[T] {
	if len(q.heap) == 0 || q.heap[0].at.After(now) {
		return nil
	}
	it := q.heap[0]
	q.Remove(it)
	return it
}

func (q *Queue[T]) less(i, j int) bool { return q.heap[i].at.Before(q.heap[j].at) }

func (q *Queue[T]) swap(i, j int) {
	h := q.heap
	h[i], h[j] = h[j], h[i]
	h[i].pos = i + 1
	h[j].pos = j + 1
}

// up moves the item at i towards the root and reports whether it moved.
func (q *Queue[T]) up(i int) bool {
	start := i
	for i > 0 {
		parent := (i - 1) / 2
		if !q.less(i, parent) {
			break
		}
		q.swap(i, parent)
		i = parent
	}
	return i != start
}

func (q *Queue[T]) down(i int) {
	for {
		child := 2*i + 1
		if child >= len(q.heap) {
			return
		}
		if right := child + 1; right < len(q.heap) && q.less(right, child) {
			child = right
		}
		if !q.less(child, i) {
			return
		}
		q.swap(i, child)
		i = child
	}
}
