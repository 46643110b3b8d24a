package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// One forged packet can announce members at the address of a third party. So a member that this
// node knows only from other members, or that has moved to another address, is unheard at first: as
// far as this node knows, no member has had an answer from that address. An unheard member gets
// pings, because these are short, and nothing else: no gossip, no helpers, no push/pull and no
// final probe, and no search when it is dead. A probe still tries a stream before the first
// accusation, because a firewall may drop UDP. A member becomes heard in three ways:
//
//   - The member answers this node. When this node would send it gossip for the first time,
//     it sends a ping instead, and the gossip as soon as the ack arrives. So a newcomer gets
//     its updates one round trip later.
//   - A packet about the member comes from the member's own address. To forge that, a
//     non-member has to send a packet to each node that is to believe it. See takesOnTrust.
//   - The member stays alive for verifiedAfter rounds of probes, because other members would
//     have accused it if it did not answer them.
//
// A node that is still starting counts all members as heard, because in a cluster that starts
// all at once every member is a newcomer. Some members from push/pulls count as heard too: see
// verifiedByMerge.

// verifiedAfter is the number of rounds of probes after which a member counts as heard, and of
// probe intervals after which a node has no longer just started.
const verifiedAfter = 10

// isVerified reports whether m has answered a member, as far as this node can tell.
func (c *Core) isVerified(now time.Time, m *member) bool {
	if m.Local == nil || !keptDetails(m).unverified {
		return true
	}
	if m.State() != swim.Alive || c.p.ProbeInterval <= 0 {
		return false
	}
	// In each ProbeInterval every member probes another one. Invented members probe nobody, so
	// a round takes longer if there are many.
	rounds := verifiedAfter * c.table.Len() / max(1, c.table.Len()-c.unverified)
	return c.table.StateAge(now, m) > time.Duration(rounds)*c.p.ProbeInterval
}

// verifiedCount is the last count of verifiedMembers.
type verifiedCount struct {
	at      time.Time
	members int
}

// verifiedMembers returns how many members are alive or suspect, and heard. The number may be a
// second old, because counting reads the whole table.
func (c *Core) verifiedMembers(now time.Time) int {
	if c.unverified == 0 {
		return c.table.Live()
	}
	if now.Sub(c.verifiedCount.at) >= time.Second {
		c.verifiedCount = verifiedCount{at: now}
		for _, m := range c.table.All() {
			if !m.Gone() && c.isVerified(now, m) {
				c.verifiedCount.members++
			}
		}
	}
	return c.verifiedCount.members
}

// justStarted reports whether this node has not run for long.
func (c *Core) justStarted(now time.Time) bool {
	return now.Sub(c.table.Epoch()) <= verifiedAfter*c.p.ProbeInterval
}

// verifiedByMerge reports whether a push/pull shows that a new member is not invented: this node
// has asked for the table in order to join, or the member is on the host at the other
// end of the stream. Some transports do not know that host. Then every member counts.
func (c *Core) verifiedByMerge(now time.Time, n *swim.Record) bool {
	if !c.merge.running {
		return false
	}
	o := &c.merge.origin
	if o.asked || !o.host.IsValid() {
		return true
	}
	return o.host == n.AddrPort().Addr() && c.takesOnTrust(now, n.Name)
}

// takesOnTrust reports whether a member counts as heard because its own host has announced it, and counts that
// member. It returns false for the name of a lost member, because the search for that member would end.
func (c *Core) takesOnTrust(now time.Time, name string) bool {
	return !c.heal.Reconnects(name) && c.gate.Trusts(now)
}

// setUnverified marks m as unheard or as heard.
func (c *Core) setUnverified(m *member, unverified bool) {
	if detailsOf(m).unverified == unverified {
		return
	}
	if unverified && m.Local == nil {
		m.Local = c.unverifiedDetails // saves an allocation for each newcomer
	} else {
		editDetails(m, func(r details) details { r.unverified, r.pinged = unverified, false; return r })
	}
	if unverified {
		c.unverified++
		return
	}
	c.unverified--
	if sp := detailsOf(m).suspicion; sp != nil {
		sp.spared = 0 // see beginSuspicion
	}
}

// verifyBySource notes that a packet came from an address, and was about the member with that name
// or sent in its name.
func (c *Core) verifyBySource(now time.Time, from *swim.Endpoint, name []byte) {
	if c.unverified == 0 {
		return
	}
	m := c.table.Find(name)
	if m == nil || !detailsOf(m).unverified {
		return
	}
	if m.Addr() == from.Addr && c.takesOnTrust(now, m.Name()) {
		c.setUnverified(m, false)
	}
}

// verifyByAck notes that m has answered this node. If m was unheard, it gets the gossip that
// waited for the answer.
func (c *Core) verifyByAck(m *member) {
	if !detailsOf(m).unverified {
		return
	}
	c.setUnverified(m, false)
	c.gate.NewMemberAnswered()
	mayHaveBroadcasts := c.p.UserGossip && !c.pacer.UserIsEmpty()
	if !m.Gone() && (c.gossip.Len() > 0 || mayHaveBroadcasts) {
		c.fx.Begin(&m.Record().Node)
		c.fill()
	}
}

// mayPingUnverified reports whether an unheard member gets one ping before it is removed. Usually gossip
// tells it of the accusation and brings its refutation, but not while gossip is behind. Invented members
// can cause that. So each host gets few such pings.
func (c *Core) mayPingUnverified(now time.Time, m *member) bool {
	return c.gate.MayAskHost(now, m.Addr().Addr(), c.gossipIsBehind())
}

// mayAsk reports whether m may get a question now, and counts it.
func (c *Core) mayAsk(now time.Time, m *member) bool { return c.gate.MayAsk(now, c.isVerified(now, m)) }

// updateFromNonMember counts an update that is not believed because of the host that it came from.
// That host may be a member too, which this node does not know yet: when many nodes join at
// the same moment, or when this node has lost all others. So this node reads the other table,
// and exchanges tables if it is that of its own cluster. It tells the host nothing before that,
// because the sender of a packet can be forged.
//
// A packet does not name its sender. So with RequiresNames this node can dial the sender only if the update
// is about the sender itself. Otherwise it reads the table of a member, which may know the sender.
func (c *Core) updateFromNonMember(now time.Time, a *wire.Alive) {
	c.dropped(reason.NotMember)
	if !c.mayAskNonMember(now) {
		return
	}
	if c.heal.ReconnectsAt(a.Node, c.gate.Sender()) {
		c.heal.Announced(now, string(a.Node))
		c.gate.ReadsNonMember(now)
		c.setHealTimer(now)
		return
	}
	to := swim.Endpoint{Addr: c.gate.Sender()}
	if c.p.RequiresNames && swim.AddrPort(a.Addr, c.p.PortOf(a.Port)) == c.gate.Sender() {
		to.Name = string(a.Node)
	} else if c.p.RequiresNames {
		members := c.pushPullTargets(now, 1)
		if len(members) == 0 {
			return
		}
		to = members[0].Endpoint()
	}
	c.gate.ReadsNonMember(now)
	c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: to, Peek: true}, nil)
}

func (c *Core) mayAskNonMember(now time.Time) bool {
	return c.gate.MayReadNonMember(now) && !c.leaving && !c.health.CPUStarved()
}

// handleGossip handles an alive message that came in a packet.
func (c *Core) handleGossip(now time.Time, from *swim.Endpoint, a *wire.Alive) {
	before := c.table.Live()
	c.gate.SetSender(from.Addr)
	c.handleAlive(now, a)
	c.gate.SetSender(netip.AddrPort{})
	if c.ownLeave != nil && c.table.Live() > before {
		c.ownLeave.sendToNewMember(c, c.table.Find(a.Node))
	}
}
