package memberlist

import (
	"slices"
	"sync"

	"github.com/swimguard/memberlist/internal/transmit"
)

// This file has the queue for a program's own broadcasts. The protocol does not use it for
// membership updates: internal/swim/core/gossip_update.go queues those.

// Broadcast is a message that a TransmitLimitedQueue hands out. The queue calls its
// methods on the goroutines that use the queue, and holds no lock meanwhile, so they may
// call any method of the same queue.
type Broadcast interface {
	// Invalidates reports whether this broadcast, which is being queued, makes the queued
	// broadcast b pointless. If so, the queue removes b. The queue calls Invalidates only if
	// neither of the two is a NamedBroadcast or a UniqueBroadcast. As an exception, it also
	// calls Invalidates of a NamedBroadcast with an empty name. If other goroutines use the
	// queue at the same time, b may be finished already.
	Invalidates(b Broadcast) bool

	// Message returns the message. The queue calls it once, when the broadcast is queued,
	// and hands out this slice each time. The slice must not be modified from then on, not
	// even after Finished, because the last packet may still be on its way.
	Message() []byte

	// Finished is called exactly once, when the broadcast has left the queue: it
	// has been handed out often enough, was invalidated or replaced by another
	// one, or was removed by Prune or Reset.
	Finished()
}

// NamedBroadcast is a Broadcast about the thing that it names. It replaces the queued one
// of the same name. The queue finds that one by its name and does not call Invalidates,
// so the cost does not depend on the length of the queue. With an empty name, a
// NamedBroadcast replaces none and is never removed by another one, but the queue calls
// its Invalidates for each plain broadcast when it is queued.
type NamedBroadcast interface {
	Broadcast

	// Name returns what the broadcast is about. It is called once, when the
	// broadcast is queued.
	Name() string
}

// UniqueBroadcast is a Broadcast that never invalidates another one and is never
// invalidated. The queue does not call its Invalidates. A type that has a method Name as
// well counts as a NamedBroadcast.
type UniqueBroadcast interface {
	Broadcast

	// UniqueBroadcast is never called. It marks the type.
	UniqueBroadcast()
}

// TransmitLimitedQueue holds messages that are to be gossiped. GetBroadcasts hands them
// out to fill packets, and drops each one when it has been handed out often enough for a
// cluster of this size to hear it. The messages that were handed out least often come
// first; among these the longest that fits; among messages of the same length the newest.
// Programs usually call GetBroadcasts from the method of the same name of their Delegate.
//
// The library does not forward the user messages that it receives. If a message must reach
// all members, queue it again when it first arrives, or use package
// [github.com/swimguard/memberlist/broadcast].
//
// Set the two fields before the first call of GetBroadcasts, which alone reads them.
// Apart from that the zero value is ready for use. A queue must not be copied after first
// use. All methods may be called from any goroutine and do not block. NumNodes and the
// methods of broadcasts are called without a lock, so they may call the same queue.
//
// The number of queued messages is not limited. Only GetBroadcasts, Prune and Reset take messages
// out, so the queue grows while there are no peers, or while the program queues more than is sent.
// A message that is longer than every limit given to GetBroadcasts stays until it is replaced,
// invalidated, or removed by Prune or Reset. To bound the queue, call Prune.
type TransmitLimitedQueue struct {
	// NumNodes returns the number of members in the cluster. GetBroadcasts calls
	// it unless the queue is empty. If it is nil, each message is handed out once.
	NumNodes func() int

	// RetransmitMult scales how often a message is handed out:
	//
	//	RetransmitMult * ceil(log10(NumNodes() + 1))
	//
	// That is RetransmitMult with 1 to 9 members, twice that with 10 to 99, and so on, but at least
	// once. With zero or less, each message is handed out once.
	//
	// A larger value takes more bandwidth in proportion, and makes it more likely that all members
	// get a message. With 12 practically all do if each member queues a message when it receives it
	// for the first time. With 4, the default of Config.RetransmitMult, two in a hundred messages
	// miss one of nine members. The library's own membership updates do not, because they are sent
	// more often than this formula says, and push/pulls repeat them.
	RetransmitMult int

	mu    sync.Mutex
	queue transmit.Queue[queuedBroadcast]
	names map[string]*transmit.Entry[queuedBroadcast] // named broadcasts
	plain *plainList
}

// plainList holds the plain broadcasts, which are neither a NamedBroadcast nor a UniqueBroadcast,
// in no order. QueueBroadcast reads the list without the lock while it calls Invalidates. During
// that time entries may only be appended, so to remove one, the queue replaces the list by a copy.
type plainList struct {
	entries   []*transmit.Entry[queuedBroadcast]
	comparing int // number of QueueBroadcast calls that are reading entries
}

// QueueBroadcast queues b, not yet handed out, and removes the broadcasts that b replaces
// or invalidates. If b is a NamedBroadcast or a UniqueBroadcast, the cost does not depend
// on the length of the queue. Otherwise b is compared with each plain broadcast in the
// queue. QueueBroadcast does nothing if b is nil.
func (q *TransmitLimitedQueue) QueueBroadcast(b Broadcast) {
	if b == nil {
		return
	}
	named, isNamed := b.(NamedBroadcast)
	_, isUnique := b.(UniqueBroadcast)
	name := ""
	if isNamed {
		name = named.Name()
	}
	plain := !isNamed && !isUnique
	hasEmptyName := isNamed && name == ""
	compares := plain || hasEmptyName
	msg := b.Message()

	// Read the list of plain broadcasts and queue b in one critical section. Then, if two plain
	// broadcasts are queued at the same time, the later one sees the earlier one.
	q.mu.Lock()
	if q.plain == nil {
		q.plain = new(plainList)
	}
	list := q.plain
	older := list.entries
	compares = compares && len(older) > 0
	if compares {
		list.comparing++
	}
	e := q.names[name] // nil if b has no name, because "" is never a key
	var replaced Broadcast
	if e != nil {
		replaced = e.Value.Broadcast
	} else {
		e = new(transmit.Entry[queuedBroadcast])
	}
	e.Value = queuedBroadcast{b, msg, name, -1}
	q.queue.Add(e, len(msg), 0)
	if plain {
		e.Value.plainAt = len(list.entries)
		list.entries = append(list.entries, e)
	}
	if name != "" && replaced == nil {
		if q.names == nil {
			q.names = make(map[string]*transmit.Entry[queuedBroadcast])
		}
		q.names[name] = e
	}
	q.mu.Unlock()

	if replaced != nil {
		replaced.Finished()
	}
	if !compares {
		return
	}
	var invalid []*transmit.Entry[queuedBroadcast]
	for _, e := range older {
		if b.Invalidates(e.Value.Broadcast) {
			invalid = append(invalid, e)
		}
	}

	q.mu.Lock()
	list.comparing--
	removed := invalid[:0]
	for _, e := range invalid {
		if q.queue.Remove(e) { // false if another goroutine has removed e; it calls Finished
			q.unlist(e)
			removed = append(removed, e)
		}
	}
	q.mu.Unlock()
	finish(removed)
}

// GetBroadcasts returns messages to be sent in one packet. Each costs overhead bytes more
// than its length, and together they cost at most limit bytes. One call returns a message
// at most once. When a message is handed out for the last time, its broadcast is finished
// before GetBroadcasts returns. The slices are those of the broadcasts and must not be
// modified. The result is nil if nothing fits, or if q is nil.
func (q *TransmitLimitedQueue) GetBroadcasts(overhead, limit int) [][]byte {
	if q.NumQueued() == 0 {
		return nil
	}
	nodes := 0
	if q.NumNodes != nil {
		nodes = q.NumNodes()
	}
	transmits := transmit.SteppedLimit(q.RetransmitMult, nodes)

	q.mu.Lock()
	chosen, n, _ := q.queue.Choose(overhead, limit)
	if n == 0 {
		q.mu.Unlock()
		return nil
	}
	msgs := make([][]byte, 0, n)
	var finished *transmit.Entry[queuedBroadcast] // a list linked by Next, to avoid allocating
	last := &finished
	for chosen != nil {
		e := chosen
		chosen = e.Next
		msgs = append(msgs, e.Value.msg)
		if q.queue.Sent(e, transmits) {
			q.unlist(e)
			*last = e
			last = &e.Next
		}
	}
	q.mu.Unlock()

	for e := finished; e != nil; e = e.Next {
		e.Value.Finished()
	}
	return msgs
}

// NumQueued returns the number of queued messages, which is 0 for a nil queue.
func (q *TransmitLimitedQueue) NumQueued() int {
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.queue.Len()
}

// Prune removes messages until at most maxRetain remain, and finishes them:
// first those handed out most often, among these the shortest, among equals
// the oldest. If maxRetain is zero or less it removes all.
func (q *TransmitLimitedQueue) Prune(maxRetain int) {
	q.mu.Lock()
	removed := q.queue.RemoveLast(q.queue.Len() - max(maxRetain, 0))
	for _, e := range removed {
		q.unlist(e)
	}
	q.mu.Unlock()
	finish(removed)
}

// Reset removes all messages and finishes them.
func (q *TransmitLimitedQueue) Reset() {
	q.Prune(0)
}

// queuedBroadcast is a broadcast in the queue, with the cached results of Message and Name.
type queuedBroadcast struct {
	Broadcast
	msg     []byte
	name    string
	plainAt int // index in plainList.entries; -1 if it is not there
}

// unlist removes e from q.names and q.plain after it has left the queue. q.mu must be held.
func (q *TransmitLimitedQueue) unlist(e *transmit.Entry[queuedBroadcast]) {
	if e.Value.name != "" {
		delete(q.names, e.Value.name)
	}
	at := e.Value.plainAt
	if at < 0 {
		return
	}
	if q.plain.comparing > 0 {
		q.plain = &plainList{entries: slices.Clone(q.plain.entries)}
	}
	entries := q.plain.entries
	last := len(entries) - 1
	entries[at] = entries[last]
	entries[at].Value.plainAt = at
	entries[last] = nil
	q.plain.entries = entries[:last]
}

// finish calls Finished for entries that have left the queue. No lock may be held.
func finish(entries []*transmit.Entry[queuedBroadcast]) {
	for _, e := range entries {
		e.Value.Finished()
	}
}
