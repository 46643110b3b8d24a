package gossip

import (
	"math/rand/v2"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// The classes of updates. Without load all share one queue.
const (
	Suspicion table.Class = iota // also refutations, and all updates about this node
	Death                        // also leaves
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

// FirstClass returns the class that fills the next packet first. That is Accusation for half of the
// packets, and each other class for a sixth. So no class starves, however long its messages are.
func FirstClass(rng *rand.Rand) table.Class {
	if first := table.Class(rng.IntN(6)); first <= MetaChange {
		return first
	}
	return Suspicion
}

// Queue holds the updates that a node still has to send. The zero value is ready. Its user keeps the entry of each
// member, so that a newer update can replace an older one, and calls Free for each entry that has left the queue.
type Queue struct {
	queue       transmit.Queue[table.Update]   // all updates; under load only Accusation
	later       []transmit.Queue[table.Update] // the other classes; nil without load
	offers      *Offers                        // nil without load
	free        *transmit.Entry[table.Update]  // unused entries, chained by Next
	made        int                            // number of entries, in queue and in free
	ticketEntry *transmit.Entry[table.Update]  // the entry that ticket waits for, or nil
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

// Offers returns the offers that were sent since the load began, or nil without load.
func (q *Queue) Offers() *Offers { return q.offers }

// Divide gives each class its own queue, because a load begins. It returns all entries.
func (q *Queue) Divide() []*transmit.Entry[table.Update] {
	q.later = make([]transmit.Queue[table.Update], classes-1)
	q.offers = new(Offers)
	all := q.queue.All()
	for _, e := range all {
		q.queue.Move(e, q.Of(e.Value.Class))
	}
	return all
}

// Unite undoes Divide.
func (q *Queue) Unite() {
	for i := range q.later {
		for _, e := range q.later[i].All() {
			q.later[i].Move(e, &q.queue)
		}
	}
	q.later, q.offers = nil, nil
}

// Push queues n, and returns its entry. e is the entry of an older update about the same member, or nil. size is the
// length of the message. The update starts as if it had been sent headStart times; headStart must be below the
// transmit limit. If a ticket has waited for the older update, it completes in fx.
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

// Await makes ticket wait until e has been sent often enough. One ticket can wait at a time, which
// suffices because only the update about this node is waited for.
func (q *Queue) Await(e *transmit.Entry[table.Update], ticket swim.Ticket) {
	q.ticketEntry, q.ticket = e, ticket
}

func (q *Queue) complete(fx *swim.Effects, e *transmit.Entry[table.Update]) {
	if e == q.ticketEntry {
		fx.Completed = append(fx.Completed, swim.Completion{Ticket: q.ticket, OK: true})
		q.ticketEntry, q.ticket = nil, 0
	}
}

// GiveHeadStart lets e, which may be nil, continue as if it had been sent headStart times. It never lowers
// that number. headStart must be below the transmit limit.
func (q *Queue) GiveHeadStart(e *transmit.Entry[table.Update], headStart int) {
	if e != nil {
		q.Of(e.Value.Class).Raise(e, headStart)
	}
}

// LeastSent returns how often the update that is next has been sent, or -1 without updates.
func (q *Queue) LeastSent() int { return q.queue.LeastSent() }

// Len returns the number of members about which updates wait.
func (q *Queue) Len() int {
	n := q.queue.Len()
	for i := range q.later {
		n += q.later[i].Len()
	}
	return n
}

// updateBlock is the number of entries that are allocated together. With what the allocator
// adds they fill 2,048 bytes.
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

// Free takes back an entry that has left the queue, and completes its ticket in fx. When the queue is empty,
// the memory of a past flood of updates is freed.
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
