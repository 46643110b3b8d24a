package swim

import (
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// class says which news goes first under load. Without load all news shares one queue.
type class uint8

const (
	classAccusation class = iota // also refutations, and all news about this node
	classDeath                   // also leaves
	classJoin
	classUpdate
	classes
)

// laterQueues has a queue for each class after classAccusation.
type laterQueues [classes - 1]transmit.Queue[news]

// of returns the queue that holds the news of a class.
func (q *gossipQueue) of(class class) *transmit.Queue[news] {
	if q.later == nil || class == classAccusation {
		return &q.queue
	}
	return &q.later[class-1]
}

// divide gives each class its own queue, and returns all entries. later must be empty.
func (q *gossipQueue) divide(later *laterQueues) []*transmit.Entry[news] {
	q.later = later
	all := q.queue.All()
	for _, e := range all {
		q.queue.Move(e, q.of(e.Value.class))
	}
	return all
}

// unite undoes divide.
func (q *gossipQueue) unite() {
	if q.later == nil {
		return
	}
	for i := range q.later {
		for _, e := range q.later[i].All() {
			q.later[i].Move(e, &q.queue)
		}
	}
	q.later = nil
}

// inOrder returns all classes, beginning with first. The others follow in their order.
func inOrder(first class) [classes]class {
	order := [classes]class{classAccusation, classDeath, classJoin, classUpdate}
	copy(order[1:], order[:first])
	order[0] = first
	return order
}

// leadingClass returns the earliest class of inOrder(first) that has news. That news decides about the target of
// the packet. A class that has only an update of this node is skipped, because the update takes little of the packet.
func (c *Core) leadingClass(first class) class {
	ownUpdate := c.self != nil && c.self.news != nil && c.announcedUpdate()
	for _, class := range inOrder(first) {
		if n := c.gossip.of(class).Len(); n > 1 || n == 1 && !(class == classAccusation && ownUpdate) {
			return class
		}
	}
	return classAccusation
}

// announcedUpdate reports whether the last news about this node is an ordinary update. It is not
// if the node is leaving, or was accused less than a ProbeInterval before.
func (c *Core) announcedUpdate() bool {
	return !c.leaving && c.announced.Sub(c.accusedAt) > c.p.ProbeInterval
}

// fillByClass takes the place of fill under load. It fills the last datagram, which is empty and goes to m, with news
// from the classes of inOrder(first), one after the other. If m reads short records, m gets joins and updates in that
// form, or an offer of them. fillByClass returns the bytes that it has used, and whether some news had no room.
func (c *Core) fillByClass(m *member, first class, limit int) (used int, full bool) {
	q, room := &c.gossip, c.p.PacketRoom
	waiting := q.len()
	share := 0 // metadata of up to this many bytes is sent, and not offered
	if !c.countsBytes() {
		share = room / waiting // the round costs the same whether the packet is full or not
	}
	for _, class := range inOrder(first) {
		queue, short := q.of(class), class >= classJoin && m.node.readsShort()
		// The queue knows the length of the long form. So it chooses again for the room that shorter forms leave.
		var taken *transmit.Entry[news]
		for used == 0 || used < room {
			chosen, _ := queue.Next(wire.CompoundPartLen, room-used, used == 0)
			if chosen == nil {
				break
			}
			for ; chosen != nil; waiting-- {
				e := chosen
				chosen, e.Next, taken = e.Next, taken, e
				if short && c.mayOffer(&e.Value, share) {
					used += c.addToOffer(&e.Value)
				} else {
					used += wire.CompoundPartLen + c.fx.add(&e.Value, short)
				}
			}
		}
		for taken != nil {
			e := taken
			if taken = e.Next; queue.Sent(e, limit) {
				q.finish(c.fx, e)
			}
		}
	}
	c.fx.Datagrams[len(c.fx.Datagrams)-1].Hi = len(c.fx.Msgs)
	c.attachOffer(m)
	return min(room, used), waiting > 0
}

// shed drops the joins and updates that have been sent this often, and reports whether there were any.
func (q *gossipQueue) shed(fx *Effects, sent int) (some bool) {
	for class := classJoin; class < classes; class++ {
		for _, e := range q.of(class).RemoveSent(sent) {
			q.finish(fx, e)
			some = true
		}
	}
	return some
}

// classOf returns the class in which n is queued. An update that replaces a queued refutation takes over
// its class, because the update must now refute the accusation at all members.
func (c *Core) classOf(n *news) class {
	e := n.about.news
	if n.about == c.self || n.class == classUpdate && e != nil && e.Value.class == classAccusation && e.Value.kind == wire.TypeAlive {
		return classAccusation
	}
	return n.class
}
