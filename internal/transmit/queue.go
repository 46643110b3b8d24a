// Package transmit decides which messages go into the next packet of gossip, and
// how often each message is sent. The protocol's own updates and the
// TransmitLimitedQueue of users are queued here.
package transmit

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// Queue orders messages by how much they need to be sent: the least often
// transmitted first; among these the longest, because short ones fit beside it;
// among messages of the same length the newest, because older ones have had their
// chance. The zero value is an empty queue. It is not safe for concurrent use.
//
// The order is kept in three levels, and each answers one question quickly:
//
//	tiers    one per number of transmissions, ascending   "which is next?"
//	buckets  one per length in a tier, ascending          "what is the longest that fits?"
//	heap     the messages of a bucket                     "which is the newest?"
//
// Tiers and buckets are sorted slices, because there are few of them: no more tiers
// than transmissions allowed, and seldom more than a hundred buckets in a tier,
// since membership updates have about a hundred different lengths. A heap may hold all
// messages, so it is a pairing heap whose links lie in the entries: adding is
// O(1), removing O(log n) amortized, and O(1) when the newest entry leaves first,
// as it usually does. A B-tree of all messages takes several times as long for each
// step. It wins only when some 10,000 messages all have different lengths, far
// longer than a datagram: then the slices cost about 10 µs a message.
//
// Invariants, which the tests verify: no tier and no bucket is empty; a parent in a
// heap is newer than its children; an id is never used twice.
type Queue[T any] struct {
	tiers  []tier[T]
	n      int           // entries queued
	lastID uint64        // of the newest entry; never reset
	spare  [][]bucket[T] // emptied storage of past tiers, at most maxSpareTiers
	owed   bool          // the next empty datagram is reserved for an oversize message
}

// Bounds on the storage of empty tiers that is kept for reuse. Messages move from
// tier to tier, so tiers come and go all the time.
const (
	maxSpareTiers   = 16
	maxSpareBuckets = 1024 // capacity of one slice; a bucket takes 16 bytes
)

// tier holds the entries that have been transmitted equally often.
type tier[T any] struct {
	transmits int32
	buckets   []bucket[T]
}

// bucket holds the entries of a tier whose messages are equally long.
type bucket[T any] struct {
	size int
	top  *Entry[T] // the newest
}

// Add queues e as the newest entry, for a message of size bytes that is treated as already sent
// transmits times. If e is queued already, it is moved.
func (q *Queue[T]) Add(e *Entry[T], size, transmits int) {
	if e.id != 0 {
		q.unlink(e)
	} else {
		q.n++
	}
	q.lastID++
	*e = Entry[T]{Value: e.Value, id: q.lastID, size: int32(min(size, math.MaxInt32)), transmits: int32(transmits)}
	q.link(e)
}

// Next chooses the messages for a datagram with room bytes free, like Choose. The caller must pass
// each entry to Sent.
//
// empty says that the datagram has no message yet. Next may then return a single oversize message,
// one that is longer than room, so used exceeds room. Otherwise a message longer than any datagram
// would stay queued for ever. Oversize messages get every second empty datagram, and every empty
// one for which there is no other message. If they had to wait for an empty queue, a cluster with
// steady updates would never send them. If they always came first, they would delay all other
// updates.
func (q *Queue[T]) Next(overhead, room int, empty bool) (first *Entry[T], used int) {
	if empty && q.owed {
		first, used = q.chooseOversize(overhead, room)
	}
	if empty {
		q.owed = first == nil
	}
	if first == nil {
		first, _, used = q.Choose(overhead, room)
	}
	if first == nil && empty {
		first, used = q.chooseOversize(overhead, room)
	}
	return first, used
}

// Choose picks the messages for a datagram with room bytes free. Each message costs its length plus
// overhead. Choose repeatedly takes the first message in queue order that still fits. It returns
// the entries chained by Entry.Next, their number n, and the bytes used. The entries are unlinked
// from the queue until the caller passes each to Sent. Until then it may call only Choose and Next.
func (q *Queue[T]) Choose(overhead, room int) (first *Entry[T], n, used int) {
	last := &first
	for i := 0; i < len(q.tiers) && room-used-overhead > 0; {
		t := &q.tiers[i]
		for at := len(t.buckets); room-used-overhead > 0; {
			// Messages that were too long before are too long now, so the search
			// continues downwards. If the bucket at this index has been removed, the
			// next longer one has taken its index.
			at = t.longest(min(at+1, len(t.buckets)), room-used-overhead)
			if at < 0 {
				break
			}
			e := t.pop(at)
			*last = e
			last = &e.Next
			n++
			used += int(e.size) + overhead
		}
		if len(t.buckets) == 0 {
			q.removeTier(i)
		} else {
			i++
		}
	}
	return first, n, used
}

// chooseOversize unlinks and returns the first message that is too long for Choose, or nil. The
// caller must pass it to Sent.
func (q *Queue[T]) chooseOversize(overhead, room int) (e *Entry[T], used int) {
	for i := range q.tiers {
		t := &q.tiers[i]
		at := len(t.buckets) - 1
		if free := room - overhead; free > 0 && t.buckets[at].size <= free {
			continue
		}
		e = t.pop(at)
		if len(t.buckets) == 0 {
			q.removeTier(i)
		}
		return e, int(e.size) + overhead
	}
	return nil, 0
}

// Sent counts one more transmission of an entry that Next or Choose returned, and
// queues it again. After limit transmissions it leaves the queue instead, and Sent
// returns true.
func (q *Queue[T]) Sent(e *Entry[T], limit int) (done bool) {
	e.Next = nil
	e.transmits++
	if int(e.transmits) >= limit {
		e.id = 0
		q.n--
		return true
	}
	q.link(e)
	return false
}

// Remove takes e out of the queue and reports whether it was queued.
func (q *Queue[T]) Remove(e *Entry[T]) bool {
	if e.id == 0 {
		return false
	}
	q.unlink(e)
	e.id = 0
	q.n--
	return true
}

// RemoveLast removes the last n entries in order, or all if there are fewer, and
// returns them, the last one first.
func (q *Queue[T]) RemoveLast(n int) []*Entry[T] {
	n = max(min(n, q.n), 0)
	removed := make([]*Entry[T], 0, n)
	for len(removed) < n {
		t := q.tiers[len(q.tiers)-1]
		oldest := t.buckets[0].top.appendTo(nil)
		slices.SortFunc(oldest, func(a, b *Entry[T]) int { return cmp.Compare(a.id, b.id) })
		for _, e := range oldest[:min(len(oldest), n-len(removed))] {
			q.Remove(e)
			removed = append(removed, e)
		}
	}
	return removed
}

// RemoveSent removes the entries that have been transmitted this often or more, and returns them.
func (q *Queue[T]) RemoveSent(transmits int) []*Entry[T] {
	first, _ := q.findTier(int32(transmits))
	removed := entriesOf(q.tiers[first:])
	for _, e := range removed {
		q.Remove(e)
	}
	return removed
}

// Move makes e, which must be queued, the newest entry of another queue. It does nothing if that is
// q.
func (q *Queue[T]) Move(e *Entry[T], to *Queue[T]) {
	if to != q {
		q.Remove(e)
		to.Add(e, int(e.size), int(e.transmits))
	}
}

// link inserts e into its tier and bucket.
func (q *Queue[T]) link(e *Entry[T]) {
	i, ok := q.findTier(e.transmits)
	if !ok {
		t := tier[T]{transmits: e.transmits}
		if last := len(q.spare) - 1; last >= 0 {
			t.buckets = q.spare[last]
			q.spare[last] = nil
			q.spare = q.spare[:last]
		}
		q.tiers = slices.Insert(q.tiers, i, t)
	}
	t := &q.tiers[i]
	at := t.longest(len(t.buckets), int(e.size))
	if at >= 0 && t.buckets[at].size == int(e.size) {
		t.buckets[at].top = meld(t.buckets[at].top, e)
	} else {
		t.buckets = slices.Insert(t.buckets, at+1, bucket[T]{int(e.size), e})
	}
}

// unlink removes e from its tier and bucket, but leaves its id and q.n unchanged.
func (q *Queue[T]) unlink(e *Entry[T]) {
	i, _ := q.findTier(e.transmits)
	t := &q.tiers[i]
	at := t.longest(len(t.buckets), int(e.size))
	if e.prev == nil {
		t.pop(at)
	} else {
		t.buckets[at].top = meld(t.buckets[at].top, e.cut())
	}
	if len(t.buckets) == 0 {
		q.removeTier(i)
	}
}

// findTier returns the index of the tier for a number of transmissions and whether
// that tier exists; if not, it would have this index.
func (q *Queue[T]) findTier(transmits int32) (int, bool) {
	i := sort.Search(len(q.tiers), func(i int) bool { return q.tiers[i].transmits >= transmits })
	return i, i < len(q.tiers) && q.tiers[i].transmits == transmits
}

// removeTier removes the tier with index i, which must be empty.
func (q *Queue[T]) removeTier(i int) {
	buckets := q.tiers[i].buckets
	q.tiers = slices.Delete(q.tiers, i, i+1)
	if len(q.spare) < maxSpareTiers && cap(buckets) <= maxSpareBuckets {
		q.spare = append(q.spare, buckets)
	}
}

// longest returns, among the first n buckets, the index of the longest whose messages
// have at most size bytes, or -1.
func (t *tier[T]) longest(n, size int) int {
	if n > 0 && t.buckets[n-1].size <= size {
		return n - 1 // the common case: there is room for every message
	}
	return sort.Search(n, func(i int) bool { return t.buckets[i].size > size }) - 1
}

// pop takes the newest entry out of the bucket at an index, and removes the bucket if
// that was its only entry.
func (t *tier[T]) pop(at int) *Entry[T] {
	e := t.buckets[at].top
	if e.child == nil {
		t.buckets = slices.Delete(t.buckets, at, at+1)
		return e
	}
	t.buckets[at].top = meldAll(e.child)
	e.child = nil
	return e
}

// Len returns the number of queued entries.
func (q *Queue[T]) Len() int { return q.n }

// Newest returns the ID of the entry that was added last, queued or not, and 0 if none was.
func (q *Queue[T]) Newest() uint64 { return q.lastID }

// LeastSent returns the lowest transmission count of any queued entry, or -1 if the queue is empty.
func (q *Queue[T]) LeastSent() int {
	if len(q.tiers) == 0 {
		return -1
	}
	return int(q.tiers[0].transmits)
}

// Raise increases the transmission count of e, which must be queued, to transmits. It never lowers
// the count.
func (q *Queue[T]) Raise(e *Entry[T], transmits int) {
	if int(e.transmits) >= transmits {
		return
	}
	q.unlink(e)
	e.transmits = int32(transmits)
	q.link(e)
}

// All returns the queued entries in order, except that messages of the same length
// and number of transmissions are in any order.
func (q *Queue[T]) All() []*Entry[T] { return entriesOf(q.tiers) }

func entriesOf[T any](tiers []tier[T]) (all []*Entry[T]) {
	for _, t := range tiers {
		for _, b := range slices.Backward(t.buckets) {
			all = b.top.appendTo(all)
		}
	}
	return all
}
