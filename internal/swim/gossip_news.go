package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// news is one statement about a member. The message is encoded when it is sent. That
// takes some ten nanoseconds, and the encoded message would take three times the memory
// for as long as it waits. A queue entry with news takes 64 bytes.
type news struct {
	about       *member // its record is encoded when the news is sent
	from        *string // the accuser, for suspect and dead
	incarnation uint32
	kind        wire.Type // alive, suspect or dead
	witness     bool      // for suspect: the accuser is a witness of a crash
	forNewcomer bool      // for alive: see wire.ForNewcomer
	class       class     // classAccusation unless it is set
}

// appendTo appends the message.
func (n *news) appendTo(dst []byte) []byte {
	m := n.about.node
	switch n.kind {
	case wire.TypeSuspect:
		return wire.Suspect{Incarnation: n.incarnation, Node: wire.Bytes(m.Name), From: wire.Bytes(*n.from), Ended: n.witness}.Append(dst)
	case wire.TypeDead:
		dead := wire.Dead{Incarnation: n.incarnation, Node: wire.Bytes(m.Name), From: wire.Bytes(*n.from)}
		if s := n.about.signed(); s != nil && *n.from == m.Name {
			dead.Sig = s.goodbye
		}
		return dead.Append(dst)
	}
	return n.record(new(Versions)).Append(dst)
}

// record returns the message of news of the kind alive. Its version bytes may be in room.
func (n *news) record(room *Versions) wire.Alive {
	m, incarnation, vsn := n.about.node, n.incarnation, n.about.versions(room)
	if s := n.about.signed(); s != nil && s.entry.Node != nil {
		m, incarnation = s.entry.Node, s.entry.Incarnation
	}
	if n.forNewcomer {
		vsn = wire.ForNewcomer(vsn)
	}
	return m.alive(incarnation, vsn)
}

// add appends the message of n to fx.Msgs, and returns its length. short asks for a short record, and n must
// then be of the kind alive.
func (fx *Effects) add(n *news, short bool) int {
	if short {
		return fx.keep(n.record(new(Versions)).AppendShort(fx.buf))
	}
	return fx.keep(n.appendTo(fx.buf))
}

// queueUrgent queues news that is not about a newcomer. Such news has a burst of rounds
// of its own: see pacer. Under load an update has none.
func (c *Core) queueUrgent(now time.Time, n news, headStart int) {
	if c.load == nil || c.classOf(&n) != classUpdate && !(n.about == c.self && c.announcedUpdate()) {
		c.pacer.urge()
	}
	c.queue(now, n, headStart)
}

// queue adds news to the gossip, in place of older news about the same member, and
// schedules a round. The news starts as if it had been sent headStart times; headStart
// must be below the transmit limit.
func (c *Core) queue(now time.Time, n news, headStart int) {
	c.endLoadIfOver(now)
	n.class = c.classOf(&n)
	if c.load != nil {
		headStart, c.load.fresh = max(headStart, c.cutShort(now, n.class)), true
	}
	// Encode the message to learn its length, which decides about its place in the queue.
	from := len(c.fx.buf)
	c.fx.buf = n.appendTo(c.fx.buf)
	size := len(c.fx.buf) - from
	c.fx.buf = c.fx.buf[:from]
	if replaced := c.gossip.push(n, size, headStart); replaced != 0 {
		c.fx.Completed = append(c.fx.Completed, Completion{Ticket: replaced, OK: true})
	}
	c.pacer.fresh = c.freshRounds(now)
	if sp := n.about.details().suspicion; sp != nil && len(sp.witnesses) > 0 {
		c.pacer.crashRounds = c.transmitLimit()/max(1, c.p.GossipNodes) + 1
	}
	c.wakeGossip(now)
	if n.about == c.self {
		c.announceAgain = false
	} else if c.announceAgain && !c.leaving {
		c.announce(now)
	}
}

func (c *Core) queueAlive(now time.Time, m *member) {
	c.queueUrgent(now, news{kind: wire.TypeAlive, about: m, incarnation: m.incarnation}, 0)
}

// queueUpdate queues the news that m, which was alive, has new metadata.
func (c *Core) queueUpdate(now time.Time, m *member) {
	c.noteChange(now)
	c.queueUrgent(now, news{kind: wire.TypeAlive, class: classUpdate, about: m, incarnation: m.incarnation}, 0)
}

// queueUnknown queues the news of m, whose name was not in the table. Above manyMembers, gossip cannot
// send each newcomer of a mass start as often as other news. So there a newcomer counts as a change: see noteChange.
// And a node that joins gossips none of the table, because that would take minutes. Comparisons bring what a member misses.
func (c *Core) queueUnknown(now time.Time, m *member) {
	if c.merging && c.origin.silent {
		return
	}
	if c.table.live() > manyMembers && m.node.readsShort() {
		c.noteChange(now)
	}
	c.queueNewcomer(now, m, classJoin, true)
}

// queueNewcomer queues the news that m is new. When hundreds of members join, this is
// most of what is sent, so it is sent a little less often than other news. A member that
// misses it learns of m from a push/pull, and newcomers begin one soon. unknown says that m's name
// was not in the table. class is classJoin, or classAccusation if the news may refute a verdict.
func (c *Core) queueNewcomer(now time.Time, m *member, class class, unknown bool) {
	n := news{kind: wire.TypeAlive, class: class, about: m, incarnation: m.incarnation, forNewcomer: unknown && c.p.Identity.On}
	headStart := min(2, c.transmitLimit()/newcomerSaving)
	if unknown && c.keyed(m) && c.noteStorm(now) {
		headStart = max(headStart, c.transmitLimit()-stormTransmits)
	}
	c.queue(now, n, headStart)
}

// News about a newcomer starts as if it had been sent limit/newcomerSaving times, 2 at
// most, where limit is the transmit limit. After a join storm all members know each other
// as soon as without this saving. With limit/3 it takes a second longer.
const newcomerSaving = 7

func (c *Core) queueSuspect(now time.Time, m *member, a accusation, headStart int) {
	c.queueUrgent(now, news{kind: wire.TypeSuspect, about: m, incarnation: a.incarnation, from: new(a.from), witness: a.witness}, headStart)
}

// queueConfirmation queues another member's confirmation of m's suspicion. It is sent
// half as often as the first accusation. That one reaches all members, and makes m send a
// refutation to all. A member that misses the confirmation still hears from others that m
// is dead. If the previous accusation is still queued, the confirmation takes its place,
// and starts with its number of transmissions if that is lower.
func (c *Core) queueConfirmation(now time.Time, m *member, a accusation) {
	headStart := 0
	if c.p.has(mechQuietConfirm) {
		headStart = c.transmitLimit() / 2
		if m.news != nil {
			headStart = min(headStart, m.news.Transmits())
		}
	}
	c.queueSuspect(now, m, a, headStart)
}

// markWitness queues the accusation of m again as news of a crash, if from is its accuser. The first
// copy may have come through v0.7.0, which drops the witness flag.
func (c *Core) markWitness(now time.Time, m *member, from string) {
	if e := m.news; e != nil && e.Value.kind == wire.TypeSuspect && *e.Value.from == from {
		n := e.Value
		n.witness = true
		c.queue(now, n, e.Transmits())
	}
}

func (c *Core) queueDead(now time.Time, m *member, from string) {
	c.queueUrgent(now, news{kind: wire.TypeDead, class: classDeath, about: m, incarnation: m.incarnation, from: &from}, 0)
}

// gossipQueue holds the news that this node still has to send. The zero value is ready.
type gossipQueue struct {
	queue       transmit.Queue[news]  // all news; under load only classAccusation
	later       *laterQueues          // nil without load
	free        *transmit.Entry[news] // unused entries, chained by Next
	made        int                   // number of entries, in queue and in free
	ticketEntry *transmit.Entry[news] // the entry that ticket waits for, or nil
	ticket      Ticket
}

// push queues news about a member in place of older news about it. size is the length of
// the message. For headStart see Core.queue. If a ticket waited for the older news, push returns that ticket,
// which is then complete.
func (q *gossipQueue) push(n news, size, headStart int) (replaced Ticket) {
	e := n.about.news
	if e == nil {
		e = q.new()
		n.about.news = e
	} else if e == q.ticketEntry {
		replaced, q.ticketEntry, q.ticket = q.ticket, nil, 0
	}
	if old := q.of(e.Value.class); old != q.of(n.class) {
		old.Remove(e)
	}
	e.Value = n
	q.of(n.class).Add(e, size, headStart)
	return replaced
}

// await makes ticket wait until the news about m has been sent often enough. One ticket
// can wait at a time, which suffices because only news about this node is waited for.
func (q *gossipQueue) await(m *member, ticket Ticket) { q.ticketEntry, q.ticket = m.news, ticket }

// leastSent returns how often the news that is next has been sent, or -1 without news.
func (q *gossipQueue) leastSent() int {
	return q.queue.LeastSent()
}

// giveHeadStart lets the news about m, if there is any, continue as if it had been sent
// headStart times. It never lowers that number. headStart must be below the transmit
// limit.
func (q *gossipQueue) giveHeadStart(m *member, headStart int) {
	e := m.news
	if e != nil {
		q.of(e.Value.class).Raise(e, headStart)
	}
}

// fill appends to fx.Msgs the messages for one datagram, and returns how many of its room
// bytes they take. News that has now been sent limit times leaves the queue, and its ticket
// completes. For empty see transmit.Queue.Next. Under load fill takes only classAccusation.
func (q *gossipQueue) fill(fx *Effects, room, limit int, empty bool) (used int) {
	chosen, used := q.queue.Next(wire.CompoundPartLen, room, empty)
	for chosen != nil {
		e := chosen
		chosen = e.Next
		fx.add(&e.Value, false)
		if q.queue.Sent(e, limit) {
			q.finish(fx, e)
		}
	}
	return used
}

// clear empties the queue and completes the ticket.
func (q *gossipQueue) clear(fx *Effects) {
	for class := range classes {
		for _, e := range q.of(class).RemoveSent(0) {
			q.finish(fx, e)
		}
	}
	q.trim() // the queue was empty before the last entries were recycled
}

// drop removes the news about m. No ticket may wait for it.
func (q *gossipQueue) drop(m *member) {
	if e := m.news; e != nil {
		q.of(e.Value.class).Remove(e)
		q.recycle(e)
	}
}

// finish removes news that was sent often enough, or that cannot be sent.
func (q *gossipQueue) finish(fx *Effects, e *transmit.Entry[news]) {
	if e == q.ticketEntry {
		fx.Completed = append(fx.Completed, Completion{Ticket: q.ticket, OK: true})
		q.ticketEntry, q.ticket = nil, 0
	}
	q.recycle(e)
}

func (q *gossipQueue) len() int {
	n := q.queue.Len()
	if q.later != nil {
		for i := range q.later {
			n += q.later[i].Len()
		}
	}
	return n
}

// newsBlock is the number of entries that are allocated together. With what the allocator
// adds they fill 2,048 bytes.
const newsBlock = 31

// new returns an unused entry.
func (q *gossipQueue) new() *transmit.Entry[news] {
	if q.free == nil {
		block := make([]transmit.Entry[news], newsBlock)
		for i := range block {
			block[i].Next, q.free = q.free, &block[i]
		}
		q.made += newsBlock
	}
	e := q.free
	q.free, e.Next = e.Next, nil
	return e
}

// recycle takes back an entry that has left the queue. When the queue is empty, the memory
// of a past flood of news is freed.
func (q *gossipQueue) recycle(e *transmit.Entry[news]) {
	e.Value.about.news = nil
	*e = transmit.Entry[news]{Next: q.free}
	q.free = e
	if q.made > newsBlock {
		q.trim()
	}
}

// trim frees the unused entries if no news waits.
func (q *gossipQueue) trim() {
	if q.len() == 0 {
		q.free, q.made = nil, 0
	}
}
