package transmit

import (
	"fmt"
)

// Check panics if an invariant of the queue does not hold.
func (q *Queue[T]) Check() {
	assert := func(ok bool, what string, args ...any) {
		if !ok {
			panic("transmit.Queue: " + fmt.Sprintf(what, args...))
		}
	}
	n := 0
	ids := map[uint64]bool{}
	for i := range q.tiers {
		t := &q.tiers[i]
		assert(i == 0 || q.tiers[i-1].transmits < t.transmits, "tiers out of order at %d", i)
		assert(len(t.buckets) > 0, "empty tier %d", t.transmits)
		for j, b := range t.buckets {
			assert(j == 0 || t.buckets[j-1].size < b.size, "buckets out of order at %d", j)
			assert(b.top != nil, "empty bucket %d", b.size)
			assert(b.top.prev == nil && b.top.Next == nil, "top with siblings")
			for _, e := range b.top.appendTo(nil) {
				n++
				assert(e.id != 0, "an entry is linked but not queued")
				assert(!ids[e.id], "id %d twice", e.id)
				ids[e.id] = true
				assert(e.id <= q.lastID, "id %d from the future", e.id)
				assert(e.transmits == t.transmits, "entry %d in the wrong tier", e.id)
				assert(int(e.size) == b.size, "entry %d in the wrong bucket", e.id)
				prev := e
				for c := e.child; c != nil; prev, c = c, c.Next {
					assert(c.prev == prev, "entry %d with a wrong back link", c.id)
					assert(c.id < e.id, "entry %d above the newer %d", e.id, c.id)
				}
			}
		}
	}
	assert(n == q.n, "n = %d with %d entries", q.n, n)
	assert(len(q.spare) <= maxSpareTiers, "%d spare tiers", len(q.spare))
	for _, s := range q.spare {
		assert(len(s) == 0 && cap(s) <= maxSpareBuckets, "spare of %d, %d", len(s), cap(s))
	}
}
