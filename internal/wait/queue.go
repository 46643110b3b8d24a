package wait

// Queue is a FIFO queue. It has no size limit and no lock; the caller provides both. It reuses its
// memory, so a steady flow allocates nothing. The zero value is empty.
type Queue[T any] struct {
	items []T // the queued items are items[head:]
	head  int
}

// Len returns the number of queued items.
func (q *Queue[T]) Len() int { return len(q.items) - q.head }

// First returns the oldest item, which must exist. The pointer is valid until the queue changes.
func (q *Queue[T]) First() *T { return &q.items[q.head] }

// Push adds an item.
func (q *Queue[T]) Push(item T) {
	if len(q.items) == cap(q.items) && q.head > 0 && q.head >= q.Len() {
		// Move the items to the front, or the slice would keep growing while the queue is never
		// empty.
		kept := copy(q.items, q.items[q.head:])
		clear(q.items[kept:])
		q.items, q.head = q.items[:kept], 0
	}
	q.items = append(q.items, item)
}

// Pop removes and returns the oldest item, which must exist.
func (q *Queue[T]) Pop() (item T) {
	q.PopInto(&item)
	return item
}

// PopInto is Pop with fewer copies of a large item.
func (q *Queue[T]) PopInto(item *T) {
	first := q.First()
	*item = *first
	*first = *new(T)
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
}

// Trim frees the memory of an empty queue that has room for more than keep items.
func (q *Queue[T]) Trim(keep int) {
	if len(q.items) == 0 && cap(q.items) > keep {
		q.items = nil
	}
}

// Clear drops all items, and frees the memory.
func (q *Queue[T]) Clear() { *q = Queue[T]{} }
