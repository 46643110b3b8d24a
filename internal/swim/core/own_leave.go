package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// ownLeave delivers the leave message of this node. It begins after Leave, and sends the message
// with a ping to a few members and, in a small cluster, without one to the rest. The wait ends when
// all pings are answered. It has no timer, because gossip completes the same ticket. Until one ping
// is answered, repeatOwnUpdate sends more.
type ownLeave struct {
	acksOnly
	wait       swim.Ticket
	sent       time.Time
	unanswered int  // pings
	acked      bool // one of them has been answered

	// See AwaitRemoval.
	removal    swim.Ticket
	questioned time.Time // when a packet last brought this node its own leave message
	listers    []*member // the members that may still list this node; nil if they are too many to track
}

// leavePings is how many members are told directly that this node leaves. If all of them
// confirm it, the update reaches every member without further help from this node.
const leavePings = 3

// sendLeave pings a few members with the message that this node leaves, because their acks
// show that it has arrived. A program often ends as soon as Leave returns, and then no member would repeat
// a message that the network has lost.
//
// If this node has only just joined, these members may not know it yet, and would ignore
// its leave message. So the packet first says that this node is alive, if there is room.
func (c *Core) sendLeave(now time.Time, wait swim.Ticket) {
	var pinged []*member
	isAlive := func(m *member) bool { return m != c.self && m.State() == swim.Alive }
	if c.p.Identity.On {
		// Members with a key come first, because v0.7.0 would pass the leave message on without its signature.
		pinged = slices.Clone(c.choose(leavePings, func(m *member) bool { return isAlive(m) && c.keyed(m) }))
	}
	pinged = append(pinged, c.choose(leavePings-len(pinged), func(m *member) bool { return isAlive(m) && !c.keyed(m) })...)
	if len(pinged) == 0 {
		return
	}
	c.ownLeave = &ownLeave{wait: wait, sent: now, unanswered: len(pinged)}
	for _, m := range pinged {
		c.ownLeave.pingWithLeave(c, m)
	}
	c.ownLeave.sendToRest(c, pinged)
	c.own.announced = now
	c.planRepeat(now)
}

func (f *ownLeave) pingWithLeave(c *Core, m *member) {
	alive := c.appendSelf(nil)
	dead := c.appendLeave(nil)
	c.sendPing(&m.Record().Node, c.awaitAck(f))
	if len(alive)+len(dead)+2*wire.CompoundPartLen <= c.room() {
		c.fx.Attach(append(c.fx.Buf, alive...))
	}
	c.fx.Attach(append(c.fx.Buf, dead...))
}

// onAck handles the answer of a member that sendLeave has told.
func (f *ownLeave) onAck(c *Core, _ time.Time, in *swim.Message) {
	delete(c.awaited, in.Ack.SeqNo)
	c.rtt.Observe(in.Received.Sub(f.sent)) // for DeliveryTime, in a node that has not probed yet
	f.acked = true
	f.unanswered--
	if f.unanswered == 0 {
		c.fx.Completed = append(c.fx.Completed, swim.Completion{Ticket: f.wait, OK: true})
	}
}

func (f *ownLeave) count(*waits, uint32) {}

// sendToRest sends the leave message to the members that sendLeave has not told.
func (f *ownLeave) sendToRest(c *Core, pinged []*member) {
	if c.table.Live() <= leaveDirect {
		f.listers = slices.DeleteFunc(slices.Clone(c.table.All()), (*member).Gone)
		f.sendToListers(c, pinged)
	}
}

func (f *ownLeave) sendToListers(c *Core, except []*member) {
	for _, m := range f.listers {
		if !slices.Contains(except, m) {
			c.sendLeaveTo(m)
		}
	}
}

// sendToNewMember sends the leave message to a member that this node has learned of after sendToRest.
func (f *ownLeave) sendToNewMember(c *Core, m *member) {
	if f.listers != nil && len(f.listers) < leaveDirect {
		f.listers = append(f.listers, m)
		c.sendLeaveTo(m)
	}
}

// pingedBy notes that m has got an ack with Left. That counts if the same packet brought the leave message.
func (f *ownLeave) pingedBy(now time.Time, m *member, fx *swim.Effects) {
	if !f.questioned.Equal(now) || f.listers == nil {
		return
	}
	f.listers = slices.DeleteFunc(f.listers, func(other *member) bool { return other == m })
	if len(f.listers) == 0 && f.removal != 0 {
		fx.Completed = append(fx.Completed, swim.Completion{Ticket: f.removal, OK: true})
		f.removal = 0
	}
}
