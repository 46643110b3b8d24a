package gossip

import (
	"math/rand/v2"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// The classes of updates, most urgent first. During high churn each has its own queue; otherwise
// all share one.
const (
	Suspicion table.Class = iota // suspect messages, refutations, updates about this node
	Death                        // dead messages and leaves
	Join
	MetaChange
	classes
)

// InOrder returns all classes, beginning with first. The others follow in their order.
func InOrder(first table.Class) [classes]table.Class {
	order := [classes]table.Class{Suspicion, Death, Join, MetaChange}
	copy(order[1:], order[:first])
	order[0] = first
	return order
}

// FirstClass picks at random which class of updates goes into the next packet first. Suspicion gets
// half of the packets, and each other class a sixth. So no class starves, however long its messages
// are.
func FirstClass(rng *rand.Rand) table.Class {
	if first := table.Class(rng.IntN(6)); first <= MetaChange {
		return first
	}
	return Suspicion
}

// Queue holds the updates that a node still has to send. The zero value is ready. The caller stores
// each member's entry, so that a newer update can replace an older one, and calls Free for each
// entry that has left the queue.
type Queue struct {
	queue       transmit.Queue[table.Update]   // all updates; in high churn only Suspicion
	later       []transmit.Queue[table.Update] // the other classes, in high churn; else nil
	offers      *Offers                        // nil except during high churn
	free        *transmit.Entry[table.Update]  // unused entries, chained by Next
	made        int                            // allocated entries, queued or free
	ticketEntry *transmit.Entry[table.Update]  // the update that a caller waits for, or nil
	ticket      swim.Ticket
	answered    answered
}

// Of returns the queue that holds the updates of a class.
func (q *Queue) Of(class table.Class) *transmit.Queue[table.Update] {
	if q.later == nil || class == Suspicion {
		return &q.queue
	}
	return &q.later[class-1]
}

// Offers returns the list of records that this node has offered to send on request. It is nil
// except during high churn.
func (q *Queue) Offers() *Offers { return q.offers }

// Divide gives each class of updates its own queue when high churn begins. It returns all entries.
func (q *Queue) Divide() []*transmit.Entry[table.Update] {
	q.later = make([]transmit.Queue[table.Update], classes-1)
	q.offers = new(Offers)
	all := q.queue.All()
	for _, e := range all {
		q.queue.Move(e, q.Of(e.Value.Class))
	}
	return all
}

// Unite moves all updates back into one queue when high churn ends.
func (q *Queue) Unite() {
	for i := range q.later {
		for _, e := range q.later[i].All() {
			q.later[i].Move(e, &q.queue)
		}
	}
	q.later, q.offers = nil, nil
}

// Push queues the update n, whose message has size bytes, and returns its entry. n counts as
// already sent headStart times, which must be below the transmit limit. It replaces e, an older
// update about the same member, unless e is nil. A caller that waits for e is released through fx.
func (q *Queue) Push(fx *swim.Effects, e *transmit.Entry[table.Update], n table.Update, size, headStart int) *transmit.Entry[table.Update] {
	if e == nil {
		e = q.new()
	}
	q.complete(fx, e)
	if old := q.Of(e.Value.Class); old != q.Of(n.Class) {
		old.Remove(e)
	}
	e.Value = n
	q.Of(n.Class).Add(e, size, headStart)
	return e
}

// Await registers a caller, identified by ticket, that waits until the update e has been sent often
// enough. Only one can wait at a time, which suffices because callers wait only for the update
// about this node.
func (q *Queue) Await(e *transmit.Entry[table.Update], ticket swim.Ticket) {
	q.ticketEntry, q.ticket = e, ticket
}

func (q *Queue) complete(fx *swim.Effects, e *transmit.Entry[table.Update]) {
	if e == q.ticketEntry {
		fx.Completed = append(fx.Completed, swim.Completion{Ticket: q.ticket, OK: true})
		q.ticketEntry, q.ticket = nil, 0
	}
}

// GiveHeadStart makes e count as sent at least headStart times, so that it is sent less often. e
// may be nil. headStart must be below the transmit limit.
func (q *Queue) GiveHeadStart(e *transmit.Entry[table.Update], headStart int) {
	if e != nil {
		q.Of(e.Value.Class).Raise(e, headStart)
	}
}

// LeastSent returns the transmit count of the update that is sent next, or -1 without updates.
func (q *Queue) LeastSent() int { return q.queue.LeastSent() }

// Len returns the number of members about which updates wait.
func (q *Queue) Len() int {
	n := q.queue.Len()
	for i := range q.later {
		n += q.later[i].Len()
	}
	return n
}

// updateBlock is the number of entries that are allocated together. With the allocator's header
// they fill 2,048 bytes.
const updateBlock = 31

// new returns an unused entry.
func (q *Queue) new() *transmit.Entry[table.Update] {
	if q.free == nil {
		block := make([]transmit.Entry[table.Update], updateBlock)
		for i := range block {
			block[i].Next = q.free
			q.free = &block[i]
		}
		q.made += updateBlock
	}
	e := q.free
	q.free, e.Next = e.Next, nil
	return e
}

// Free recycles an entry that has left the queue. A caller that waits for its update is released
// through fx. If the queue is now empty, surplus entries are freed.
func (q *Queue) Free(fx *swim.Effects, e *transmit.Entry[table.Update]) {
	q.complete(fx, e)
	*e = transmit.Entry[table.Update]{Next: q.free}
	q.free = e
	if q.made > updateBlock {
		q.Trim()
	}
}

// Trim frees the unused entries if no updates wait.
func (q *Queue) Trim() {
	if q.Len() == 0 {
		q.free, q.made = nil, 0
	}
}
