package core

import (
	"math"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/reconcile"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// countChange counts a metadata change or a return of a known member, and begins the load if it is time. For unknown members
// see queueUnknown.
func (c *Core) countChange(now time.Time) {
	c.endLoadIfOver(now)
	if !c.pacer.Changed(now) {
		return
	}
	c.wakeGossip(now)
	for _, e := range c.gossip.Divide() {
		c.gossip.GiveHeadStart(e, c.headStartUnderLoad(now, e.Value.Class))
	}
}

// endLoadIfOver returns to the rules for a quiet cluster if the pacer says so.
func (c *Core) endLoadIfOver(now time.Time) {
	if !c.pacer.LoadEnds(now) {
		return
	}
	c.timers.Remove(&c.rounds[roundLoad])
	c.gossip.Unite()
	if c.gossip.Len() > 0 {
		c.wakeGossip(now)
	}
}

// cutHeadStart returns the head start with which an update of a class is sent CutLimit times, or 0 if that update
// needs the whole transmit limit.
func (c *Core) cutHeadStart(now time.Time, class table.Class) int {
	if class < gossip.Join || !c.missesAreRepaired(now) {
		return 0
	}
	return max(0, c.pacer.TransmitLimit()-c.pacer.CutLimit())
}

// headStartUnderLoad returns cutHeadStart for an update that is being queued under load. If that cuts the update short, it also
// asks for extra rounds.
func (c *Core) headStartUnderLoad(now time.Time, class table.Class) (headStart int) {
	headStart = c.cutHeadStart(now, class)
	switch {
	case headStart == 0:
	case class == gossip.Join:
		c.expediteSync(now, reconcile.Fast)
	default:
		c.expediteSync(now, reconcile.Steady)
	}
	return headStart
}

// missesAreRepaired reports whether push/pulls are on, and 99 % of the members present have announced FlagShort.
// Only these members have extra rounds of push/pull under load: see reconcile.Steady.
func (c *Core) missesAreRepaired(now time.Time) bool {
	if c.pacer.RecountIsDue(now) {
		others := 0
		for _, m := range c.table.All() {
			if !m.Gone() && !m.Record().ReadsShort() {
				others++
			}
		}
		c.pacer.Recounted(now, others)
	}
	return c.pacer.Repaired()
}

// loadRound sends a round of updates about members under load.
func (c *Core) loadRound(now time.Time) {
	if c.gossip.Len() == 0 {
		return
	}
	c.trace(swim.TraceEvent{Kind: swim.TraceGossip})
	limit := c.pacer.TransmitLimit()
	targets := c.gossipTargets(now, c.pacer.LoadFull())
	if len(targets) == 0 {
		if len(c.busy) == 0 && (c.unverified == 0 || c.leaving) {
			c.dropGossip()
		} else {
			c.timers.Set(now, &c.rounds[roundLoad], now.Add(c.p.GossipInterval/busyRetries))
		}
		return
	}
	if c.gossip.Len() > gossip.ShedAbove && c.missesAreRepaired(now) && c.removeUpdates(gossip.Join, limit-min(limit, c.pacer.CutLimit())/2) {
		c.expediteSync(now, reconcile.Steady)
	}
	bytes := 0
	for _, m := range targets {
		if c.gossip.Len() == 0 {
			break
		}
		first := gossip.FirstClass(c.rng)
		if p := c.loadTarget(now, first, limit); p != nil {
			m = p
		}
		c.fx.Begin(&m.Record().Node).Gossip = true
		used, full := c.fillByClass(m, first, limit)
		bytes += used
		c.pacer.Filled(full)
	}
	c.pacer.SentUnderLoad(now, bytes)
	if c.gossip.Len() > 0 {
		c.wakeGossip(now)
	}
}

// loadTarget is patternTarget under load, for a packet that begins with the class first. It returns nil for a
// random member. Joins and metadata changes never travel with a ping here, so zones need no second step among all
// members, as they do in patternTarget.
func (c *Core) loadTarget(now time.Time, first table.Class, limit int) *member {
	sent, ok := c.pacer.LoadStep()
	if !ok {
		class := c.leadingClass(first)
		sent = max(0, c.gossip.Of(class).LeastSent()-c.cutHeadStart(now, class))
	}
	if sent%gossip.PatternStep != 0 || !c.followsPattern() {
		return nil
	}
	return c.memberAtStep(now, sent/gossip.PatternStep, limit)
}

// leadingClass returns the earliest class of InOrder(first) that has updates. That class decides about the target of
// the packet. A class that has only a metadata change of this node is skipped, because that takes little of the packet.
func (c *Core) leadingClass(first table.Class) table.Class {
	ownMetaChange := c.self != nil && c.self.Update != nil && c.announcedMetaChange()
	for _, class := range gossip.InOrder(first) {
		n := c.gossip.Of(class).Len()
		onlyOwnMetaChange := n == 1 && class == gossip.Suspicion && ownMetaChange
		if n > 0 && !onlyOwnMetaChange {
			return class
		}
	}
	return gossip.Suspicion
}

// announcedMetaChange reports whether the last update about this node is an ordinary metadata change. It is not
// if the node is leaving, or was accused less than a ProbeInterval before.
func (c *Core) announcedMetaChange() bool {
	return !c.leaving && c.own.announced.Sub(c.own.suspectedAt) > c.p.ProbeInterval
}

// fillByClass takes the place of takeUpdates under load. It fills the last datagram, which is empty and goes to m, with updates
// from the classes of InOrder(first), one after the other. If m reads short records, m gets joins and metadata changes in that
// form, or an offer of them. fillByClass returns the bytes that it has used, and whether some updates had no room.
func (c *Core) fillByClass(m *member, first table.Class, limit int) (used int, full bool) {
	room := c.p.PacketRoom
	offers := c.gossip.Offers()
	waiting := c.gossip.Len()
	for _, class := range gossip.InOrder(first) {
		queue := c.gossip.Of(class)
		short := class >= gossip.Join && m.Record().ReadsShort()
		// The queue knows the length of the long form. So it chooses again for the room that shorter forms leave.
		var taken *transmit.Entry[update]
		for used == 0 || used < room {
			chosen, _ := queue.Next(wire.CompoundPartLen, room-used, used == 0)
			if chosen == nil {
				break
			}
			for ; chosen != nil; waiting-- {
				e := chosen
				chosen = e.Next
				e.Next = taken
				taken = e
				if short && c.mayOffer(e.Value.About) {
					used += offers.Add(&e.Value, e.Value.About.Name(), c.p.Name)
				} else {
					used += wire.CompoundPartLen + addUpdate(c.fx, &e.Value, short)
				}
			}
		}
		for taken != nil {
			e := taken
			taken = e.Next
			if queue.Sent(e, limit) {
				c.freeUpdate(e)
			}
		}
	}
	c.fx.Datagrams[len(c.fx.Datagrams)-1].Hi = len(c.fx.Msgs)
	if offers.Len() > 0 {
		c.fx.Attach(offers.Append(c.fx.Buf, c.rng.Uint32(), c.p.Name, m, m.Addr()))
	}
	return min(room, used), waiting > 0
}

// classOf returns the class in which n is queued. A metadata change that replaces a queued refutation takes over
// its class, because the change must now refute the accusation at all members.
func (c *Core) classOf(n *update) table.Class {
	e := n.About.Update
	refutationQueued := e != nil && e.Value.Class == gossip.Suspicion && e.Value.Kind == wire.TypeAlive
	replacesRefutation := n.Class == gossip.MetaChange && refutationQueued
	if n.About == c.self || replacesRefutation {
		return gossip.Suspicion
	}
	return n.Class
}

// mayOffer reports whether a member that reads short records gets an offer of m's record in its place. Records
// with keys are always sent. The name of this node must be short, so that an offer is shorter than its records.
func (c *Core) mayOffer(m *member) bool {
	if !c.pacer.MayOffer(len(m.Record().Meta)) || c.gossip.Offers().Len() >= wire.MaxOffered {
		return false
	}
	namesFit := len(c.p.Name) <= gossip.OfferAbove && len(m.Name()) <= math.MaxUint8
	mayHaveKey := c.p.Identity.On || extendedVersions(m) != nil
	return c.self != nil && namesFit && !mayHaveKey
}

// handleOffer asks for the offered records that may be new. The request goes to the known address of a member
// that has been heard, or that has sent the offer from there. It is no longer than the offer. So a forged offer reaches
// no third party that the ack of a forged ping would not reach.
func (c *Core) handleOffer(now time.Time, sender netip.AddrPort, o *wire.Offer) {
	from := c.table.Find(o.From)
	if from == nil || from == c.self || from.Gone() {
		return
	}
	if sender != from.Addr() && (!from.Record().ReadsShort() || !c.isVerified(now, from)) {
		return
	}
	request := wire.Request{Number: o.Number}
	for bit, rest := uint64(1), o.Records; len(rest) > 0; bit <<= 1 {
		incarnation, name, after, _ := wire.CutOffered(rest)
		// A member that is gone may come back at another address with a lower incarnation. A record of this
		// node with the same incarnation may differ from the true one, and then needs a refutation.
		m := c.table.Find(name)
		mayBeNewer := m == nil || m.Gone() || incarnation > m.Incarnation()
		mayNeedRefutation := !mayBeNewer && m == c.self && incarnation == m.Incarnation()
		if mayBeNewer || mayNeedRefutation {
			request.Wanted |= bit
		}
		rest = after
	}
	if request.Wanted != 0 {
		c.sendTo(from, request.Append(c.fx.Buf))
	}
}

// handleRequest sends the present records of the members that a request asks for, and takes their bytes from the
// budget. It leaves out a member that has been accused since the offer, because the accusation may have raised
// the incarnation without bringing the record.
func (c *Core) handleRequest(now time.Time, r *wire.Request) {
	if !c.pacer.Loaded() {
		return
	}
	to, at, about := c.gossip.Offers().Take(r.Number)
	if to == nil || to.Addr() != at || !c.pacer.MayAnswerRequest(now) {
		return
	}
	bytes := 0
	first := len(c.fx.Datagrams)
	for bit, m := range about {
		if r.Wanted>>bit&1 == 0 || m.State() != swim.Alive || detailsOf(m).leaveCheck != nil {
			continue
		}
		n := update{Kind: wire.TypeAlive, About: m, Incarnation: m.Incarnation()}
		buf := recordOf(&n, new(swim.Versions)).AppendShort(c.fx.Buf)
		size := len(buf) - len(c.fx.Buf) + wire.CompoundPartLen
		if bytes == 0 {
			c.sendTo(to, buf)
		} else {
			c.attachOrSend(to, buf)
		}
		bytes += size
	}
	for i := first; i < len(c.fx.Datagrams); i++ {
		c.fx.Datagrams[i].Gossip = true // pings and acks must not wait behind them
	}
	c.pacer.AnsweredRequest(now, bytes)
}
