package core

import (
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// ownUpdates is what was said about this node lately.
type ownUpdates struct {
	announced     time.Time // when this node last gossiped about itself
	suspectedAt   time.Time // when this node last heard an accusation of itself
	sealingHintAt time.Time // when an ack in version 1 last carried the record of this node
	meta          []byte    // in the last announcement
	announceAgain bool      // the last announcement reached no member
}

// announce gossips that this node is alive, or asks for the signature that it needs for that.
func (c *Core) announce(now time.Time) {
	c.own.announced, c.own.meta = now, c.self.Record().Meta
	c.planRepeat(now)
	if c.awaitsSignature() {
		c.fx.Sign = true
		return
	}
	c.queueAlive(now, c.self)
}

// planRepeat sets the timer for repeatOwnUpdate.
func (c *Core) planRepeat(now time.Time) {
	if due, ok := c.pacer.NextRepeat(now, c.own.announced, c.leaving); ok && !c.Alone() {
		c.timers.Set(now, &c.rounds[roundRepeat], due)
	}
}

// repeatOwnUpdate sends this node's last update to a few more members, unless gossip is still sending it.
func (c *Core) repeatOwnUpdate(now time.Time) {
	c.planRepeat(now)
	atLimit := incarnationsLeft(now, c.incarnation) < refuteRoom // each copy could then hide a crash for a second: see keepSuspectable
	spreadAlready := c.pacer.Loaded() && !c.leaving              // by the pauses between rounds, and extra push/pulls follow
	if c.self.Update != nil || atLimit || spreadAlready {
		return
	}
	send := c.sendOwnAlive
	if c.leaving {
		if c.ownLeave != nil && !c.ownLeave.acked {
			c.ownLeave.sendToListers(c, nil) // also after one has asked, because the others may have missed every copy
		}
		if !c.leaveUnconfirmed() {
			return
		}
		send = func(m *member) { c.ownLeave.pingWithLeave(c, m) }
	}
	eligible := func(m *member) bool { return c.getsGossip(now, m) && !m.Gone() && c.isVerified(now, m) }
	for _, m := range c.choose(c.p.GossipNodes, eligible) {
		send(m)
	}
}

// appendSelf appends the message that this node is alive.
func (c *Core) appendSelf(dst []byte) []byte {
	self := update{Kind: wire.TypeAlive, About: c.self, Incarnation: c.incarnation}
	return appendUpdate(dst, &self)
}

// OwnRecord returns the message that this node is alive, or nil if it is no member, leaves, or waits for a signature.
func (c *Core) OwnRecord() []byte {
	if c.self == nil || c.leaving || c.awaitsSignature() {
		return nil
	}
	return c.appendSelf(nil)
}

// refute answers a claim about this node with a higher incarnation than the accused one
// (SWIM, section 4.2). It worsens the health score, because the accuser had a reason. In each
// ProbeInterval about one member probes this node, so more accusations than that say something
// about the accuser.
func (c *Core) refute(now time.Time, incarnation uint32, kind, from string) {
	if c.mayBeSuccessor(now) && incarnationsLeft(now, incarnation) >= refuteRoom+swim.SuccessorStep {
		incarnation += swim.SuccessorStep - 1
	}
	if !c.renew(incarnation) {
		return // there is no higher incarnation
	}
	if now.Sub(c.own.announced) >= c.p.ProbeInterval {
		c.adjustHealth(1)
	}
	isOwnLeave := kind == "dead" && from == c.p.Name
	inFirstMerge := c.merge.running && c.merge.origin.first
	if isOwnLeave && (c.justStarted(now) || inFirstMerge) {
		c.trace(swim.TraceEvent{Kind: swim.TraceRejoined, Node: from})
	} else {
		c.trace(swim.TraceEvent{Kind: swim.TraceRefuted, Node: from, From: kind})
	}
	c.own.suspectedAt = now
	c.announce(now)
}

// mayBeSuccessor reports whether this node may be about to refute the crash of an earlier process. Then it skips
// incarnations, because the witnesses must not take its metadata for a late update: see brokenConnApplies and SuccessorStep.
func (c *Core) mayBeSuccessor(now time.Time) bool {
	return c.own.suspectedAt.IsZero() && c.justStarted(now) && c.keepsWires()
}

// renew raises this node's incarnation above its present value and above the given one,
// which another node has used for this node, but not beyond the highest number. It
// returns false if this node has the highest incarnation already.
func (c *Core) renew(above uint32) bool {
	if c.incarnation == math.MaxUint32 {
		return false
	}
	c.incarnation = max(c.incarnation, above)
	if c.incarnation < math.MaxUint32 {
		c.incarnation++
	}
	c.table.SetIncarnation(c.self, c.incarnation)
	return true
}

// handleOutdatedMsg handles an accusation that m has refuted already. If m is this node, the
// accuser has missed every copy of the refutation, and will declare this node dead. The
// other members have heard the refutation and do not pass it on again. So this node
// gossips it again, with the same incarnation, and sends it to the accuser directly.
//
// While the refutation is still being gossiped, and for one ProbeInterval after it
// began, the accusation is ignored, because it may have been sent before the accuser
// knew. This also limits what replayed accusations cost: one broadcast and one packet
// per ProbeInterval.
//
// But a member that sends the accusation and a ping in one packet is waiting for the refutation.
// It gets that with the ack.
func (c *Core) handleOutdatedMsg(now time.Time, m *member, accuser []byte) {
	if m != c.self || c.leaving || !c.p.Has(swim.MechRefuteAgain) {
		return
	}
	c.own.suspectedAt = now
	if m.Update != nil || now.Sub(c.own.announced) < c.p.ProbeInterval {
		return
	}
	c.announce(now)
	c.timers.Remove(&c.rounds[roundRepeat]) // this is a repeat already
	if a := c.table.Find(accuser); a != nil && a != c.self && !a.Gone() {
		c.sendOwnAlive(a)
	}
}

// UpdateMeta announces new metadata. The caller must not modify meta afterwards. The
// ticket completes when the update has been sent as often as the retransmit limit says. It
// is zero if no other member lives, or if this node was refused or is leaving.
func (c *Core) UpdateMeta(now time.Time, meta []byte) swim.Ticket {
	if c.self == nil || c.leaving {
		return 0
	}
	c.renew(0)
	c.trace(swim.TraceEvent{Kind: swim.TraceAlive})
	if old := c.self.Record(); !slices.Equal(old.Meta, meta) {
		n := old.Copy()
		n.Meta = meta
		c.notify(swim.NoticeUpdate, c.self, c.table.Set(c.self, n, now))
	}
	c.announce(now)
	return c.awaitOwnUpdate()
}

// AnnounceWrittenMeta announces metadata that the program has assigned to the record of this node. The API
// forbids that, but with hashicorp/memberlist it works shortly after Join. A lone node does not look, so that an
// assignment before Join is no data race.
func (c *Core) AnnounceWrittenMeta(now time.Time) {
	if c.self == nil || c.leaving || c.Alone() {
		return
	}
	if !slices.Equal(c.own.meta, c.self.Record().Meta) {
		c.renew(0)
		c.announce(now)
	}
}

// awaitOwnUpdate returns a ticket that completes when the update about this node has been sent
// often enough, or zero if no other member is alive or suspect.
func (c *Core) awaitOwnUpdate() swim.Ticket {
	if c.Alone() {
		return 0
	}
	wait := c.newTicket()
	if c.awaitsSignature() {
		c.signing.afterSignature(c.fx, wait)
	} else {
		c.gossip.Await(c.self.Update, wait)
	}
	return wait
}

// gossipTick is GossipInterval for the waits of Leave, of UpdateNode and of a leave check.
// Some programs set hours to switch gossip off.
func (c *Core) gossipTick() time.Duration { return min(max(0, c.p.GossipInterval), time.Second) }

// shortestDelivery is for the scheduler of a member's host.
const shortestDelivery = 10 * time.Millisecond

// DeliveryTime returns how long a member needs to receive what this node has sent, and to tell its program.
func (c *Core) DeliveryTime() time.Duration {
	return max(c.gossipTick()/4, shortestDelivery) + min(c.rtt.Timeout(), c.p.ProbeTimeout)
}

// SpreadTime returns how long to wait while the members pass on an update whose sending took that long. Both together
// take two ticks at most, as with hashicorp/memberlist. A member without flags may run that library, and needs all of this time.
func (c *Core) SpreadTime(sending time.Duration) time.Duration {
	longest := max(2*c.gossipTick()-sending, shortestDelivery)
	all := c.table.All()
	sample := all[:min(len(all), swim.ManyMembers)]
	if slices.ContainsFunc(sample, func(m *member) bool { return m != c.self && !m.Gone() && !m.Record().ReadsShort() }) {
		return longest
	}
	return min(longest, c.DeliveryTime()+c.rtt.Average())
}
