package swim

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// freshRounds returns how many rounds follow quickly on fresh news. While news keeps coming
// there are half as many, because the rounds for the next news will carry this news too.
func (c *Core) freshRounds(now time.Time) int {
	packets := freshPackets
	if c.expectsNews(now) {
		packets /= 2
	}
	return 1 + (packets-1)/max(1, c.p.GossipNodes)
}

// expectsNews reports whether more accusations, refutations or verdicts are likely to follow soon.
func (c *Core) expectsNews(now time.Time) bool {
	return c.unsettled(now) || c.table.counts[Suspect] >= manySuspects && c.pacer.crashRounds == 0
}

// manySuspects is the number of suspects from which on confirmations and verdicts come so often that
// their packets can carry the repeats of older news.
const manySuspects = 4

// wakeGossip schedules a round because there is news. So news does not wait for a fixed
// tick, and a node without news does not wake up.
func (c *Core) wakeGossip(now time.Time) {
	var due time.Time
	switch {
	case c.p.GossipInterval <= 0:
		return
	case c.load != nil:
		c.wakeLoad(now)
		return
	case !c.p.has(mechEagerGossip):
		due = c.pacer.nextTick(now, c.p.GossipInterval)
	default:
		due = c.nextRound(now, c.pacer.last, c.pacer.full)
	}
	if c.pacer.due.Before(now) || due.Before(c.pacer.due) {
		c.pacer.due = due
	}
	c.gossipAt(now, c.pacer.due)
}

// nextRound returns when the pacer allows the next round with news about members. last is the time of the
// round before, and full says that its last packet had no room for all news.
func (c *Core) nextRound(now, last time.Time, full bool) time.Time {
	if full || c.pacer.crashRounds > 0 || c.self != nil && c.self.news != nil { // UpdateNode and Leave wait for this node's news
		return c.pacer.nextFull(now, c.p.GossipInterval)
	}
	return c.pacer.next(now, last, c.p.GossipInterval)
}

// gossipAt makes sure that the next round is due at that time or earlier.
func (c *Core) gossipAt(now, due time.Time) {
	if c.p.GossipInterval <= 0 || c.p.GossipNodes <= 0 {
		return
	}
	if !c.gossipTimer.Scheduled() || due.Before(c.gossipTimer.At()) {
		c.timers.Set(now, &c.gossipTimer, due)
	}
}

// gossipTargets returns random members for a round. Members dead for less than GossipToTheDeadTime
// get news too, because they may still refute. Unheard members get no gossip, and one of them gets a greeting.
// full says that the last packet had no room for all news.
func (c *Core) gossipTargets(now time.Time, full bool) []*member {
	greeted, packets := false, c.p.GossipNodes
	if full && c.manyHaveCrashed() {
		packets *= 2 // or the verdicts would replace the accusations before all members have heard these
	}
	eligible := func(m *member) bool {
		if !c.listens(now, m) {
			return false
		}
		heard := c.heard(now, m)
		if !heard && !greeted {
			greeted = c.greet(now, m)
		}
		return heard
	}
	return c.preferZone(c.choose(packets, eligible), 0, eligible)
}

// gossipRound sends a packet to each of GossipNodes members. The queue chooses the news for each packet anew,
// and the shell adds the broadcasts of the Delegate. Under load the round carries only those
// broadcasts: see loadRound.
func (c *Core) gossipRound(now time.Time) {
	c.trace(TraceEvent{Kind: TraceGossip})
	targets := c.gossipTargets(now, c.pacer.full)
	if len(targets) == 0 && len(c.busy) > 0 {
		c.pacer.last = now // the next round for the Delegate is due an interval later
		c.gossipAt(now, now.Add(c.p.GossipInterval/busyRetries))
		return
	}
	r := c.planRound(now, targets)
	for i := range targets {
		m := c.roundTarget(now, &r, i)
		if !c.sendGossip(now, &r, i, m) {
			break
		}
	}
	if c.pacer.full {
		c.pacer.fresh = c.freshRounds(now) // for the news that had no room
	} else if r.news && c.expectsNews(now) {
		c.pacer.save(c.p.GossipInterval)
	}
	if len(targets) == 0 && (c.unheard == 0 || c.leaving) {
		c.dropGossip()
	}
	if c.gossip.len() > 0 {
		c.wakeGossip(now)
	}
	c.wakeForUser(now)
}

// roundPlan is what all packets of a gossipRound have in common.
type roundPlan struct {
	targets []*member // random ones; roundTarget replaces some
	limit   int       // the transmit limit
	news    bool      // the round carries news about members
	routine bool      // the round has neither news nor new broadcasts, and only asks the Delegate
	share   bool      // half of the first packet is kept for broadcasts, except within a burst of news
	needed  int       // packets that are sent even if they are not full: see congestion

	// The first ringPackets packets go to one member: see floodTarget.
	ring        *member
	ringPackets int
}

// planRound decides what a round carries, and takes its cost from the budgets.
func (c *Core) planRound(now time.Time, targets []*member) roundPlan {
	interval, userFresh := c.p.GossipInterval, c.user.fresh > 0
	r := roundPlan{targets: targets, limit: c.transmitLimit(), needed: len(targets)}
	r.news = c.load == nil && c.pacer.takesNews(now, c.gossip.len(), userFresh)
	r.routine = !r.news && !userFresh
	r.share = c.p.UserGossip && (userFresh || now.Sub(c.pacer.last) >= interval/2)
	r.ring, r.ringPackets = c.floodTarget(now)
	c.user.flooded = r.ringPackets > 1
	if r.news {
		r.ringPackets = 0 // news about members needs different targets
	} else {
		r.needed = c.congestion.packets(now, r.needed)
	}
	c.user.sent(now, c.pacer.last, interval)
	c.pacer.sent(now, interval, r.news, r.limit/max(1, c.p.GossipNodes))
	return r
}

// roundTarget returns the member that gets packet i: the next one of the ring, one of the pattern, the one
// whose turn it is, or a random one.
func (c *Core) roundTarget(now time.Time, r *roundPlan, i int) *member {
	if i < r.ringPackets {
		return r.ring
	}
	var m *member
	switch {
	case r.needed < len(r.targets): // the round may be shortened, and a part of the pattern may not reach all members
		if i < r.needed && !r.targets[i].gone() { // the dead have no turn, so they keep their chance
			m = c.turnTarget(now, i)
		}
	case !r.routine || i == 0:
		m = c.patternTarget(now, i, r.limit, r.news)
	}
	if m != nil {
		switch at := slices.Index(r.targets, m); {
		case at > i:
			r.targets[at], r.targets[i] = r.targets[i], m
		case at < 0, c.gossip.leastSent() == 0: // m gets a second packet only for new news that did not fit into the first
			r.targets[i] = m
		}
	}
	return r.targets[i]
}

// sendGossip sends packet i of a round to m. It returns false if there is nothing left to send.
func (c *Core) sendGossip(now time.Time, r *roundPlan, i int, m *member) bool {
	d := c.beginDatagram(m)
	d.Gossip, d.Room = true, c.p.PacketRoom
	d.Optional, d.OnlyIfHalfFull, d.Follows = r.routine && i > 0, i >= r.needed, 0 < i && i < r.ringPackets
	if r.news {
		room, waiting := d.Room, c.gossip.len()
		if r.share && i == 0 {
			room /= 2
		}
		d.Room = max(0, d.Room-c.gossip.fill(c.fx, room, r.limit, true))
		d.Hi = len(c.fx.Msgs)
		c.pacer.full = d.Hi-d.Lo < waiting
	}
	if d.Lo == d.Hi && !c.p.UserGossip {
		c.fx.Datagrams = slices.Delete(c.fx.Datagrams, len(c.fx.Datagrams)-1, len(c.fx.Datagrams))
		return false
	}
	if wait := c.p.GossipInterval - c.table.stateAge(now, m); m.rtt.mean == 0 && wait > 0 {
		// m may have just joined, so it gets no broadcasts yet. It may still be processing the user state of
		// its join, which can say which messages are too old for it (Serf does this).
		d.Room = 0
		if c.p.UserGossip && len(r.targets) == 1 { // no other member passes the messages on
			c.gossipAt(now, now.Add(wait))
		}
	}
	return true
}

// busyRetries is how often in each GossipInterval a node looks for a member that can take
// gossip while the transport is busy with all of them.
const busyRetries = 4

// SetBusy names the endpoints to which the transport is still sending gossip. Rounds leave
// them out until the next call, because news that waits behind other news is late, and counts
// as sent. Pings and acks carry gossip to them all the same. The core keeps the map.
func (c *Core) SetBusy(endpoints map[Endpoint]bool) { c.busy = endpoints }

// transmitLimit returns how often each piece of news is sent.
func (c *Core) transmitLimit() int { return transmit.Limit(c.p.RetransmitMult, c.table.len()) }

// gossipIsBehind reports whether more news waits than gossip sends in a ProbeInterval. Under load
// only accusations and refutations count, because they go first.
func (c *Core) gossipIsBehind() bool {
	const newsSize = 64 // bytes, roughly
	if c.p.GossipInterval <= 0 {
		return true
	}
	rounds := float64(c.p.ProbeInterval) / float64(c.p.GossipInterval)
	return float64(c.gossip.of(classAccusation).Len())*float64(c.transmitLimit())*newsSize > rounds*float64(c.p.GossipNodes)*float64(c.p.PacketRoom)
}

// listens reports whether m should get gossip now.
func (c *Core) listens(now time.Time, m *member) bool {
	switch {
	case m == c.self || m.node.State == Left || len(c.busy) > 0 && c.busy[m.endpoint()]:
		return false
	case c.believesAllGone(now) && !c.leaving:
		return false // if this node can still send, it would accuse every healthy member
	case m.node.State != Alive && c.manyHaveCrashed():
		return false
	case m.node.State == Dead:
		return c.table.stateAge(now, m) <= c.p.GossipToDead
	}
	return true
}

// manyHaveCrashed reports whether this node is spreading the news of a crash that has hit many members,
// but fewer than half. Then gossip leaves out the accused, because it would otherwise miss some of the
// living. An accused member that lives is told by the pings of witnesses and of last looks.
func (c *Core) manyHaveCrashed() bool {
	accused := c.table.counts[Suspect] + c.table.counts[Dead]
	return c.pacer.crashRounds > 0 && manySuspects <= accused && accused < c.table.counts[Alive]
}

// dropGossip empties the queue, because there is no member to send to. A node that
// joins later gets the whole table by push/pull. An announcement of this node that
// was never sent is repeated with the next news. Otherwise only the member that this
// node joins would know about it, and a NodeSelectionDelegate may keep that member
// from telling others.
func (c *Core) dropGossip() {
	if c.self != nil && c.self.news != nil && c.self.news.Transmits() == 0 {
		c.announceAgain = true
	}
	c.gossip.clear(c.fx)
}

// Selection is what a NodeSelectionDelegate has chosen for gossip and push/pull. The zero
// value allows every member.
type Selection struct {
	Pool      map[string]bool // names of the members allowed; nil allows all
	Preferred string          // name of the member to contact first, or empty
}

func (s *Selection) allows(m *member) bool { return s.Pool == nil || s.Pool[m.node.Name] }

// Select sets the selection for the next inputs.
func (c *Core) Select(sel Selection) { c.selection = sel }

// choose returns up to k random members that are eligible and selected. The preferred
// member comes first if it is eligible.
func (c *Core) choose(k int, eligible func(*member) bool) []*member {
	pool, preferred := c.selection.Pool, c.table.named(c.selection.Preferred)
	if pool == nil && preferred == nil {
		return c.table.pick(k, c.rng, eligible)
	}
	first := preferred != nil && k > 0 && eligible(preferred)
	if first {
		k--
	}
	picked := c.table.pick(k, c.rng, func(m *member) bool {
		return eligible(m) && c.selection.allows(m) && !(first && m == preferred)
	})
	if first {
		c.table.picked = append(picked, preferred)
		last := len(c.table.picked) - 1
		c.table.picked[0], c.table.picked[last] = c.table.picked[last], c.table.picked[0]
		return c.table.picked
	}
	return picked
}
