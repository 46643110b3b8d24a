package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A program stops serving when Leave returns, so by then no member may list its node. A member removes the node when
// the node has confirmed its leave message: see startLeaveCheck. So the node tells each member directly, and counts their questions:
//
//	leaving node                member
//	dead ─────────────────────► comes from the node's own address, so the member asks at once
//	     ◄───────────────────── dead, ping
//	ack with Left ────────────► removes the node
//
// Members of earlier releases ask later. Those of hashicorp/memberlist, and those that can check a signature,
// remove the node without asking. So the wait also has a limit.

// leaveDirect is the largest cluster in which each member is told directly. All members ask at the same moment,
// and their packets must fit into the buffer of a socket.
const leaveDirect = 128

// RepeatLeave tells the members that have not asked yet once more, because a packet may have been lost.
func (c *Core) RepeatLeave(time.Time) { c.ownLeave.sendToListers(c, nil) }

func (c *Core) sendLeaveTo(m *member) {
	if c.selection.Allows(m.Name()) && (!c.p.Identity.On || c.keyed(m)) {
		c.sendTo(m, c.appendLeave(c.fx.Buf))
	}
}

// A node that has just joined lists the leaving node, which may not know it yet, and gets no more gossip. So the
// members introduce the two, in the DeliveryTime for which Leave still waits:
//
//	leaving node                member          newcomer
//	ack with Left ────────────►
//	     ◄───────────────────── alive newcomer
//	dead ─────────────────────────────────────► asks at once, as above

// introducedFor is the number of gossip intervals after which all members usually know a newcomer.
const introducedFor = 10

// introduceNewMembers sends the latest members, in one packet at most, to a member that has confirmed its leave message.
// Any earlier moment would miss a node that gets this node's table before the confirmation.
func (c *Core) introduceNewMembers(now time.Time, leaver *member) {
	if c.table.Live() > leaveDirect || !c.selection.Allows(leaver.Name()) {
		return
	}
	begun := false
	for _, m := range slices.Backward(c.table.All()) {
		if m == c.self || m.State() != swim.Alive || c.table.StateAge(now, m) >= introducedFor*c.p.GossipInterval {
			continue
		}
		buf := appendUpdate(c.fx.Buf, &update{Kind: wire.TypeAlive, About: m, Incarnation: m.Incarnation()})
		switch {
		case !begun:
			c.sendTo(leaver, buf)
			begun = true
		case len(buf)-len(c.fx.Buf)+wire.CompoundPartLen <= c.room():
			c.fx.Attach(buf)
		default:
			return
		}
	}
}

func (c *Core) appendLeave(dst []byte) []byte {
	return appendUpdate(dst, &update{Kind: wire.TypeDead, About: c.self, Incarnation: c.incarnation, From: &c.p.Name})
}

// askIfDirect asks a member at once whether it leaves, if d is its leave message and comes from its own address.
func (c *Core) askIfDirect(now time.Time, from *swim.Endpoint, d *wire.Dead) {
	if m := c.table.Find(d.Node); m != nil && m.Addr() == from.Addr {
		if f := detailsOf(m).leaveCheck; f != nil && f.seq == 0 && c.mayAsk(now, m) {
			f.ask(c)
		}
	}
}

// passLeaveOn gossips a leave message that came from sender. A member of this library that tells this node directly tells all others too.
// The gossip then only makes up for loss, so it waits for packets that are sent anyway. The result says that it waits.
func (c *Core) passLeaveOn(now time.Time, m *member, sender netip.AddrPort) (waits bool) {
	if sender != m.Addr() || c.table.Live() > leaveDirect {
		c.queueDead(now, m, m.Name())
		return false
	}
	c.push(now, deadUpdate(m, m.Name()), 0)
	c.wakeGossip(now)
	return true
}

// AwaitRemoval returns a ticket that completes when each member has asked whether this node leaves, or zero if all
// have. After limit each member that has heard the leave message has asked, or needs no answer.
func (c *Core) AwaitRemoval() (t swim.Ticket, limit time.Duration) {
	f := c.ownLeave
	if f == nil {
		return 0, 0
	}
	allHaveAsked := f.listers != nil && len(f.listers) == 0
	if allHaveAsked {
		return 0, 0
	}
	f.removal = c.newTicket()
	return f.removal, c.gossipTick() + min(c.p.ProbeTimeout, maxLeaveCheckTime)/2
}
