package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// ownLeave delivers this node's leave message. A few members get it with a ping, and in a small
// cluster the rest get it without one. The caller's wait ends when all pings are answered, or when
// gossip has sent the message, so no timer is needed. Until the first ack, repeatOwnUpdate sends
// more pings.
type ownLeave struct {
	acksOnly
	wait       swim.Ticket
	sent       time.Time
	unanswered int  // number of pings without an ack
	acked      bool // at least one ping has been answered

	// The state of AwaitRemoval, which waits until no member lists this node.
	removal    swim.Ticket
	questioned time.Time // when a member last sent the leave message back for confirmation
	listers    []*member // members that may still list this node; nil if too many to track
}

// leavePings is how many members get the leave message together with a ping. If all of them answer,
// the update reaches every member without further help from this node.
const leavePings = 3

// sendLeave sends the leave message with a ping to a few members, whose acks show that it has
// arrived. A program often ends as soon as Leave returns, and then nobody would repeat a lost
// message.
//
// If this node has only just joined, these members may not know it yet, and would ignore its leave
// message. So the packet also carries this node's alive message, if there is room.
func (c *Core) sendLeave(now time.Time, wait swim.Ticket) {
	var pinged []*member
	isAlive := func(m *member) bool { return m != c.self && m.State() == swim.Alive }
	if c.p.Identity.On {
		// Prefer members with a key, because hashicorp/memberlist would forward the leave message
		// without its signature.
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

// onAck handles the ack of a member that got the leave message with a ping.
func (f *ownLeave) onAck(c *Core, _ time.Time, in *swim.Message) {
	delete(c.awaited, in.Ack.SeqNo)
	c.rtt.Observe(in.Received.Sub(f.sent)) // DeliveryTime needs this if no probe has run yet
	f.acked = true
	f.unanswered--
	if f.unanswered == 0 {
		c.fx.Completed = append(c.fx.Completed, swim.Completion{Ticket: f.wait, OK: true})
	}
}

func (f *ownLeave) count(*waits, uint32) {}

// sendToRest sends the leave message to the members that sendLeave has not pinged, if the cluster
// is small.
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

// sendToNewMember sends the leave message to a member that this node has learned of while leaving.
func (f *ownLeave) sendToNewMember(c *Core, m *member) {
	if f.listers != nil && len(f.listers) < leaveDirect {
		f.listers = append(f.listers, m)
		c.sendLeaveTo(m)
	}
}

// pingedBy records that m no longer lists this leaving node. That is known if m's ping came with
// this node's leave message: m was asking for confirmation, and the ack gives it.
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
