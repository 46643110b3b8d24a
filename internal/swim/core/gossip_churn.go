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

// The manual describes this under "Gossip and push/pull" in docs/protocol.md.

// This file gossips during high churn, which means many joins and metadata changes per second. In a
// single queue, these would delay suspect messages and refutations. So during high churn each class
// of update has its own queue, and joins and metadata changes are sent less often and in shorter
// forms. Extra push/pulls repair what members then miss.
//
// An update with a "head start" of n is queued as if it had been sent n times already.

// countChange counts a join, a return or a metadata change of a member. If such changes are too
// frequent, it switches gossip to the rules for high churn.
func (c *Core) countChange(now time.Time) {
	c.endChurnIfOver(now)
	if !c.pacer.Changed(now) {
		return
	}
	c.wakeGossip(now)
	for _, e := range c.gossip.Divide() {
		c.gossip.GiveHeadStart(e, c.churnHeadStart(now, e.Value.Class))
	}
}

// endChurnIfOver returns to the ordinary gossip rules if the high churn has ended.
func (c *Core) endChurnIfOver(now time.Time) {
	if !c.pacer.ChurnEnds(now) {
		return
	}
	c.timers.Remove(&c.rounds[roundChurn])
	c.gossip.Unite()
	if c.gossip.Len() > 0 {
		c.wakeGossip(now)
	}
}

// cutHeadStart returns how many transmissions an update of this class skips during high churn, so
// that only CutLimit remain. It returns 0 if the update must be sent the full number of times.
func (c *Core) cutHeadStart(now time.Time, class table.Class) int {
	if class < gossip.Join || !c.missesAreRepaired(now) {
		return 0
	}
	return max(0, c.pacer.TransmitLimit()-c.pacer.CutLimit())
}

// churnHeadStart returns how many transmissions a new update skips during high churn. If it skips
// any, churnHeadStart requests extra push/pulls to make up for them.
func (c *Core) churnHeadStart(now time.Time, class table.Class) (headStart int) {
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

// missesAreRepaired reports whether members that miss an update will soon get it by push/pull.
// Push/pulls must be on, and 99 % of the alive and suspect members must run extra ones during
// high churn, which they announce with FlagShort.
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

// churnRound gossips the queued updates to a few members during high churn.
func (c *Core) churnRound(now time.Time) {
	if c.gossip.Len() == 0 {
		return
	}
	c.trace(swim.TraceEvent{Kind: swim.TraceGossip})
	limit := c.pacer.TransmitLimit()
	targets := c.gossipTargets(now, c.pacer.ChurnPacketFull())
	if len(targets) == 0 {
		if len(c.busy) == 0 && (c.unverified == 0 || c.leaving) {
			c.dropGossip()
		} else {
			c.timers.Set(now, &c.rounds[roundChurn], now.Add(c.p.GossipInterval/busyRetries))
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
		if p := c.churnTarget(now, first, limit); p != nil {
			m = p
		}
		c.fx.Begin(&m.Record().Node).Gossip = true
		used, full := c.fillByClass(m, first, limit)
		bytes += used
		c.pacer.Filled(full)
	}
	c.pacer.SentInChurn(now, bytes)
	if c.gossip.Len() > 0 {
		c.wakeGossip(now)
	}
}

// churnTarget returns the fixed target of the next gossip packet during high churn, or nil for a
// random member. first is the class of updates that the packet begins with. Unlike patternTarget,
// it has no special case for transmission 3 (zones.go), because joins and metadata changes are then
// never piggybacked on pings.
func (c *Core) churnTarget(now time.Time, first table.Class, limit int) *member {
	sent, ok := c.pacer.ChurnStep()
	if !ok {
		class := c.leadingClass(first)
		sent = max(0, c.gossip.Of(class).LeastSent()-c.cutHeadStart(now, class))
	}
	if sent%gossip.PatternStep != 0 || !c.followsPattern() {
		return nil
	}
	return c.memberAtStep(now, sent/gossip.PatternStep, limit)
}

// leadingClass returns the class of updates that determines a packet's target. That is first, or if
// it is empty, the most urgent class with updates. A class with only this node's own metadata
// change counts as empty, because that fills little of the packet.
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

// announcedMetaChange reports whether the last update about this node is an ordinary metadata
// change. It is not if this node is leaving, or was suspected less than a ProbeInterval before that
// update.
func (c *Core) announcedMetaChange() bool {
	return !c.leaving && c.own.announced.Sub(c.own.suspectedAt) > c.p.ProbeInterval
}

// fillByClass fills an empty gossip packet to m during high churn. It takes the updates of class
// first, and then the others by urgency. If m supports it, joins and metadata changes are encoded
// compactly, or only named so that m can request them. It returns the bytes used, and whether some
// updates did not fit.
func (c *Core) fillByClass(m *member, first table.Class, limit int) (used int, full bool) {
	room := c.p.PacketRoom
	offers := c.gossip.Offers()
	waiting := c.gossip.Len()
	for _, class := range gossip.InOrder(first) {
		queue := c.gossip.Of(class)
		short := class >= gossip.Join && m.Record().ReadsShort()
		// The queue assumes the full encoding of each update. Compact encodings leave room, so keep
		// asking it for more.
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

// classOf returns the priority class of the update n. A metadata change that replaces a queued
// refutation is as urgent as that refutation, because it now does the refuting.
func (c *Core) classOf(n *update) table.Class {
	e := n.About.Update
	refutationQueued := e != nil && e.Value.Class == gossip.Suspicion && e.Value.Kind == wire.TypeAlive
	replacesRefutation := n.Class == gossip.MetaChange && refutationQueued
	if n.About == c.self || replacesRefutation {
		return gossip.Suspicion
	}
	return n.Class
}

// mayOffer reports whether gossip may carry only m's name and incarnation, and let the receiver
// request the whole record. Records with keys are always sent whole. Such a packet also includes
// this node's name, so that name must be short, or nothing would be saved.
func (c *Core) mayOffer(m *member) bool {
	if !c.pacer.MayOffer(len(m.Record().Meta)) || c.gossip.Offers().Len() >= wire.MaxOffered {
		return false
	}
	namesFit := len(c.p.Name) <= gossip.OfferAbove && len(m.Name()) <= math.MaxUint8
	mayHaveKey := c.p.Identity.On || extendedVersions(m) != nil
	return c.self != nil && namesFit && !mayHaveKey
}

// handleOffer handles gossip that names members' records without including them. It requests those
// that may be new to this node.
//
// A forged message must not reach more third parties than a forged ping would. So the request is no
// longer than o, and goes only to a member's known address. That member must be verified, or o must
// have come from its address.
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
		// Request more than higher incarnations. A dead or left member may return at another
		// address with a lower one. And a record of this node at its current incarnation may be
		// false, and need a refutation.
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

// handleRequest sends the member records that a peer has requested, after gossip had only named
// them. The bytes count against the gossip rate limit. Members that are no longer alive are
// skipped: a suspect or dead message may have raised the stored incarnation without bringing the
// matching record.
func (c *Core) handleRequest(now time.Time, r *wire.Request) {
	if !c.pacer.InHighChurn() {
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
		c.fx.Datagrams[i].Gossip = true // so that pings and acks do not queue behind the records
	}
	c.pacer.AnsweredRequest(now, bytes)
}
