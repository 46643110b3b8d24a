package transmit

// Entry is one message in a Queue. Value is for the owner's data. The zero value is not queued.
type Entry[T any] struct {
	Value     T
	id        uint64 // greater for newer entries; 0 when the entry is not queued
	size      int32  // bytes of the message
	transmits int32  // how often it has been transmitted

	// Next chains the entries that Queue.Next and Queue.Choose return. While the entry is queued,
	// the heap uses it for the next sibling. Otherwise the owner may use it.
	Next *Entry[T]

	// The other links of the pairing heap. child is the first child. prev is the previous sibling,
	// or the parent for a first child, or nil for the top of a heap.
	child, prev *Entry[T]
}

// cut takes e, which must not be the top, out of its heap and returns the entries
// below it as a heap.
func (e *Entry[T]) cut() *Entry[T] {
	if e.prev.child == e {
		e.prev.child = e.Next
	} else {
		e.prev.Next = e.Next
	}
	if e.Next != nil {
		e.Next.prev = e.prev
	}
	below := meldAll(e.child)
	e.child = nil
	e.Next = nil
	e.prev = nil
	return below
}

// appendTo appends e and all entries below it to dst.
func (e *Entry[T]) appendTo(dst []*Entry[T]) []*Entry[T] {
	i := len(dst)
	dst = append(dst, e)
	for ; i < len(dst); i++ {
		for c := dst[i].child; c != nil; c = c.Next {
			dst = append(dst, c)
		}
	}
	return dst
}

// meld merges two heaps. Either may be nil. Their tops must have no siblings.
func meld[T any](a, b *Entry[T]) *Entry[T] {
	if a == nil {
		return b
	}
	if b == nil {
		return a
	}
	if a.id < b.id {
		a, b = b, a
	}
	b.prev, b.Next = a, a.child
	if b.Next != nil {
		b.Next.prev = b
	}
	a.child = b
	return a
}

// meldAll makes one heap of siblings that have lost their parent. It melds pairs
// from the first sibling to the last, and then the pairs from the last to the first:
// this order is what gives a pairing heap its O(log n).
func meldAll[T any](first *Entry[T]) *Entry[T] {
	var pairs *Entry[T] // chained by Next, the last pair first
	for first != nil {
		a, b := first, first.Next
		first = nil
		if b != nil {
			first = b.Next
			b.Next, b.prev = nil, nil
		}
		a.Next, a.prev = nil, nil
		a = meld(a, b)
		a.Next, pairs = pairs, a
	}
	var top *Entry[T]
	for pairs != nil {
		rest := pairs.Next
		pairs.Next = nil
		top = meld(top, pairs)
		pairs = rest
	}
	return top
}

// Transmits returns how often e has been transmitted.
func (e *Entry[T]) Transmits() int { return int(e.transmits) }

// ID returns a number that is greater for newer entries, and 0 when e is not
// queued.
func (e *Entry[T]) ID() uint64 { return e.id }
