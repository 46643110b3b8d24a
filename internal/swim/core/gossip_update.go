package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/reconcile"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// appendUpdate appends the message of n.
func appendUpdate(dst []byte, n *update) []byte {
	m := n.About.Record()
	switch n.Kind {
	case wire.TypeSuspect:
		return wire.Suspect{Incarnation: n.Incarnation, Node: wire.Bytes(m.Name), From: wire.Bytes(*n.From), Ended: n.Witness}.Append(dst)
	case wire.TypeDead:
		dead := wire.Dead{Incarnation: n.Incarnation, Node: wire.Bytes(m.Name), From: wire.Bytes(*n.From), Ended: n.Witness}
		if s := signedOf(n.About); s != nil && *n.From == m.Name {
			dead.Sig = s.leaveSig
		}
		return dead.Append(dst)
	}
	return recordOf(n, new(swim.Versions)).Append(dst)
}

// recordOf returns the message of an update of the kind alive. Its version bytes may be in room.
func recordOf(n *update, room *swim.Versions) wire.Alive {
	m := n.About.Record()
	incarnation := n.Incarnation
	vsn := versionsOf(n.About, room)
	if s := signedOf(n.About); s != nil && s.entry.Node != nil {
		m, incarnation = s.entry.Node, s.entry.Incarnation
	}
	if n.ForNewMember {
		vsn = wire.ForNewMember(vsn)
	}
	return m.AliveMessage(incarnation, vsn)
}

// addUpdate appends the message of n to fx.Msgs, and returns its length. short asks for a short record, and n must
// then be of the kind alive.
func addUpdate(fx *swim.Effects, n *update, short bool) int {
	if short {
		return fx.Keep(recordOf(n, new(swim.Versions)).AppendShort(fx.Buf))
	}
	return fx.Keep(appendUpdate(fx.Buf, n))
}

// queueUrgent queues an update that is not about a newcomer. Such an update has a burst of rounds
// of its own: see gossip.Pacer.Urge. Under load a metadata change has none.
func (c *Core) queueUrgent(now time.Time, n update, headStart int) {
	if !c.pacer.Loaded() || !c.isMetaChange(&n) {
		c.pacer.MarkUrgent()
	}
	c.queue(now, n, headStart)
}

// isMetaChange reports whether n is an ordinary metadata change. One of this node counts too, although it is queued with the accusations.
func (c *Core) isMetaChange(n *update) bool {
	if c.classOf(n) == gossip.MetaChange {
		return true
	}
	return n.About == c.self && c.announcedMetaChange()
}

// queue adds an update to the gossip, in place of an older one about the same member, and
// schedules a round. The update starts as if it had been sent headStart times; headStart
// must be below the transmit limit.
func (c *Core) queue(now time.Time, n update, headStart int) {
	c.push(now, n, headStart)
	sp := detailsOf(n.About).suspicion
	crash := sp != nil && len(sp.witnesses) > 0
	c.pacer.Queued(c.health.RecentRefutation(now), crash)
	if crash && c.prefersZone() { // most packets stay in the zone, so a few would miss members elsewhere
		c.pacer.ExpediteRepeats()
	}
	c.wakeGossip(now)
	if n.About == c.self {
		c.own.announceAgain = false
	} else if c.own.announceAgain && !c.leaving {
		c.announce(now)
	}
}

// push is queue without a round.
func (c *Core) push(now time.Time, n update, headStart int) {
	c.endLoadIfOver(now)
	n.Class = c.classOf(&n)
	if c.pacer.Loaded() {
		headStart = max(headStart, c.headStartUnderLoad(now, n.Class))
	}
	// Encode the message to learn its length, which decides about its place in the queue.
	from := len(c.fx.Buf)
	c.fx.Buf = appendUpdate(c.fx.Buf, &n)
	size := len(c.fx.Buf) - from
	c.fx.Buf = c.fx.Buf[:from]
	n.About.Update = c.gossip.Push(c.fx, n.About.Update, n, size, headStart)
}

func (c *Core) queueAlive(now time.Time, m *member) {
	c.queueUrgent(now, update{Kind: wire.TypeAlive, About: m, Incarnation: m.Incarnation()}, 0)
}

// queueMetaChange queues the message that m, which was alive, has new metadata.
func (c *Core) queueMetaChange(now time.Time, m *member) {
	c.countChange(now)
	c.queueUrgent(now, update{Kind: wire.TypeAlive, Class: gossip.MetaChange, About: m, Incarnation: m.Incarnation()}, 0)
}

// queueUnknown queues the update about m, whose name was not in the table. Above ManyMembers, gossip cannot
// send each newcomer of a mass start as often as other updates. So there a newcomer counts as a change: see countChange.
// And a node that joins gossips none of the table, because that would take minutes. Comparisons bring what a member misses.
func (c *Core) queueUnknown(now time.Time, m *member) {
	if c.merge.running && c.merge.origin.silent {
		return
	}
	switch {
	case !m.Record().ReadsShort(): // v0.7.0 does not compare
	case c.table.Live() > swim.ManyMembers:
		c.countChange(now)
	case c.table.Live() == swim.FewMembers+1:
		c.planSooner(now) // the comparisons that follow a join were not possible in the small table
	}
	c.queueNewMember(now, m, gossip.Join, true)
}

// queueNewMember queues the message that m is new. When hundreds of members join, this is
// most of what is sent, so it is sent a little less often than other updates. A member that
// misses it learns of m from a push/pull, and newcomers begin one soon. unknown says that m's name
// was not in the table. class is Join, or Accusation if the update may refute a verdict.
func (c *Core) queueNewMember(now time.Time, m *member, class table.Class, unknown bool) {
	n := update{Kind: wire.TypeAlive, Class: class, About: m, Incarnation: m.Incarnation(), ForNewMember: unknown && c.p.Identity.On}
	headStart := min(2, c.pacer.TransmitLimit()/newMemberSaving)
	if unknown && c.keyed(m) && c.reconcile.DetectMassJoin(now, c.gossip.Len()) {
		c.planSooner(now)
		headStart = max(headStart, c.pacer.TransmitLimit()-reconcile.MassJoinTransmits)
	}
	c.queue(now, n, headStart)
}

// An update about a newcomer starts as if it had been sent limit/newMemberSaving times, 2 at
// most, where limit is the transmit limit. After a join storm all members know each other
// as soon as without this saving. With limit/3 it takes a second longer.
const newMemberSaving = 7

func suspectUpdate(m *member, a suspectMsg) update {
	return update{Kind: wire.TypeSuspect, About: m, Incarnation: a.incarnation, From: backport.New(a.from), Witness: a.witness}
}

// queueConfirmation queues another member's confirmation of m's suspicion. It is sent
// half as often as the first accusation. That one reaches all members, and makes m send a
// refutation to all. A member that misses the confirmation still hears from others that m
// is dead. If the previous accusation is still queued, the confirmation takes its place,
// and starts with its number of transmissions if that is lower.
//
// A further witness gets no quick rounds. It has told the other witnesses directly, and their verdict is about to follow.
func (c *Core) queueConfirmation(now time.Time, m *member, a suspectMsg) {
	headStart := 0
	if c.p.Has(swim.MechQuietConfirm) {
		headStart = c.pacer.TransmitLimit() / 2
		if m.Update != nil {
			headStart = min(headStart, m.Update.Transmits())
		}
	}
	if a.witness && len(detailsOf(m).suspicion.witnesses) > 0 {
		c.push(now, suspectUpdate(m, a), headStart)
		c.wakeGossip(now)
		return
	}
	c.queueUrgent(now, suspectUpdate(m, a), headStart)
}

// markWitness queues the accusation of m again as an update about a crash, if from is its accuser. The first
// copy may have come through v0.7.0, which drops the witness flag.
func (c *Core) markWitness(now time.Time, m *member, from string) {
	e := m.Update
	if e == nil || e.Value.Kind != wire.TypeSuspect || *e.Value.From != from {
		return
	}
	e.Value.Witness = true
	if len(detailsOf(m).suspicion.witnesses) == 1 {
		c.queue(now, e.Value, e.Transmits())
	} else {
		c.push(now, e.Value, e.Transmits()) // see queueConfirmation
	}
}

func (c *Core) queueDead(now time.Time, m *member, from string) {
	c.queueUrgent(now, deadUpdate(m, from), 0)
}

func deadUpdate(m *member, from string) update {
	sp := detailsOf(m).suspicion
	witness := sp != nil && from != m.Name() && slices.Contains(sp.witnesses, from)
	return update{Kind: wire.TypeDead, Class: gossip.Death, About: m, Incarnation: m.Incarnation(), From: &from, Witness: witness}
}

// takeUpdates appends to fx.Msgs the messages for the last datagram, and returns how many of its room
// bytes they take. An update that has now been sent limit times leaves the queue, and its ticket
// completes. For empty see transmit.Queue.Next. Under load takeUpdates takes only accusations.
func (c *Core) takeUpdates(room, limit int, empty bool) (used int) {
	queue := c.gossip.Of(gossip.Suspicion)
	chosen, _ := queue.Next(wire.CompoundPartLen, room, empty)
	for e := chosen; e != nil; e = e.Next {
		used += wire.CompoundPartLen + addUpdate(c.fx, &e.Value, false)
	}
	for chosen != nil {
		e := chosen
		chosen = e.Next
		if queue.Sent(e, limit) {
			c.freeUpdate(e)
		}
	}
	return used
}

// removeUpdates removes the updates from the class first on that have been sent this often, and reports whether there were any.
func (c *Core) removeUpdates(first table.Class, sent int) (some bool) {
	for class := first; class <= gossip.MetaChange; class++ {
		for _, e := range c.gossip.Of(class).RemoveSent(sent) {
			c.freeUpdate(e)
			some = true
		}
	}
	return some
}

// dropUpdate removes the update about m.
func (c *Core) dropUpdate(m *member) {
	if e := m.Update; e != nil {
		c.gossip.Of(e.Value.Class).Remove(e)
		c.freeUpdate(e)
	}
}

// freeUpdate follows the removal of e from the queue.
func (c *Core) freeUpdate(e *transmit.Entry[update]) {
	e.Value.About.Update = nil
	c.gossip.Free(c.fx, e)
}

// update is a statement about a member that waits to be gossiped.
type update = table.Update
