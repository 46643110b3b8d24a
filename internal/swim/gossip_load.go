package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// The pacer counts rounds, and each piece of news takes two. That suits a quiet cluster, but a few changes a
// second would use up the budget with packets that are nearly empty. So a node is under load while members
// keep changing, and its rounds with news about members follow other rules:
//
//   - Each class of news has a queue of its own: see fillByClass.
//   - Joins and updates are sent less often, and as short records, to members that have announced flagShort.
//     Large ones are only offered: see gossip_offer.go.
//   - Above manyMembers, a round costs only the bytes that it sends, and a pause between rounds bounds the number
//     of packets. The budget is still GossipNodes full packets per GossipInterval.
//
// The broadcasts of the Delegate keep their own rounds and their own pace: see gossipRound.

// load is the state of gossip under load.
type load struct {
	queues      laterQueues
	offers      offers
	timer       deadline.Item[any] // of the next round
	last        time.Time          // when the last round was sent
	packetsPaid time.Time          // moves on by GossipInterval/loadRounds with each round
	turn        int                // see loadTarget
	fresh       bool               // news was queued after the last packet
	full        bool               // the last packet had no room for all news

	counted  time.Time // when repaired was set
	repaired bool      // nearly all members have announced flagShort
}

const (
	// Load begins when loadBegins intervals of the budget are used up, and Core.changes is as far ahead of the
	// time. Fresh news waits an eighth of an interval by then: see freshPause. Up to manyMembers, load
	// begins only when full packets have used up the whole budget.
	loadBegins = freshBurst / 2

	// Each change of a member adds changeWeight intervals to Core.changes, up to twice loadBegins. So load
	// takes more than 2.5 changes a second by default, and lasts 6.4 s beyond the last one.
	changeWeight = 2

	// loadBurst takes the place of gossipBurst above manyMembers. It is larger, so that a load which begins with the budget used up
	// can send what waits: 16 rounds hold six short records each of some 300 members.
	loadBurst = gossipBurst + 16

	// Above manyMembers, rounds follow one another after loadPausePercent percent of GossipInterval: 100 packets
	// a second by default. Accusations and full packets do not wait for that. With them there are loadRounds per
	// interval at most, after a burst of gossipBurst.
	loadPausePercent = 15
	loadRounds       = 8

	// cutTransmits is how often a join or an update is sent above manyMembers, if missesAreRepaired: see cutLimit.
	// With six transmissions and 5 % of the packets lost, none of 2,000 updates missed one of 1,000 members.
	cutTransmits = 6

	// When more than shedAbove pieces of news wait, joins and updates are dropped after half of their transmissions.
	shedAbove = 1000

	// recountPause is the time between two counts of the members with flagShort, which read the whole table.
	recountPause = 10 * time.Second
)

// noteChange counts an update or a return of a known member, and begins the load if it is time. For unknown members
// see queueUnknown.
func (c *Core) noteChange(now time.Time) {
	interval, at := c.p.GossipInterval, now.Sub(c.table.epoch)
	c.endLoadIfOver(now)
	c.changes = min(max(c.changes, at)+changeWeight*interval, at+2*loadBegins*interval)
	used := loadBegins * interval
	if !c.countsBytes() {
		used = (gossipBurst - 2) * interval
	}
	if c.load != nil || !c.mayBeLoaded() || c.changes-at < loadBegins*interval || c.pacer.paid.Sub(now) < used {
		return
	}
	c.load = &load{last: c.pacer.last}
	c.load.timer.Value = roundLoad
	c.pacer.full = false
	c.wakeLoad(now)
	for _, e := range c.gossip.divide(&c.load.queues) {
		c.gossip.giveHeadStart(e.Value.about, c.cutShort(now, e.Value.class))
	}
}

// mayBeLoaded reports whether the settings and the size of the cluster allow the rules for load.
func (c *Core) mayBeLoaded() bool {
	return c.p.GossipInterval > 0 && c.p.GossipNodes > 0 && c.p.has(mechEagerGossip) && c.table.len() > pushPullScale
}

// endLoadIfOver ends the load if the changes have stopped and the budget has recovered, or if mayBeLoaded forbids it.
func (c *Core) endLoadIfOver(now time.Time) {
	if c.load == nil {
		return
	}
	used := maxTime(c.pacer.paid, c.pacer.urgentPaid).Sub(now)
	if c.mayBeLoaded() && (c.changes > now.Sub(c.table.epoch) || used >= loadBegins*c.p.GossipInterval) {
		return
	}
	c.timers.Remove(&c.load.timer)
	c.pacer.last = maxTime(c.pacer.last, c.load.last)
	c.pacer.forgive(now.Add(gossipBurst * c.p.GossipInterval))
	c.load = nil
	if c.gossip.unite(); c.gossip.len() > 0 {
		c.wakeGossip(now)
	}
}

// cutHeadStart returns the head start with which news of a class is sent cutLimit times, or 0 if that news
// needs the whole transmit limit.
func (c *Core) cutHeadStart(now time.Time, class class) int {
	if class < classJoin || !c.missesAreRepaired(now) {
		return 0
	}
	return max(0, c.transmitLimit()-c.cutLimit())
}

// cutShort returns cutHeadStart for news that is being queued under load. If that cuts the news short, it also
// asks for extra rounds.
func (c *Core) cutShort(now time.Time, class class) (headStart int) {
	switch headStart = c.cutHeadStart(now, class); {
	case headStart == 0:
	case class == classJoin:
		c.expectNewcomers(now)
	default:
		c.expectMisses(now)
	}
	return headStart
}

// cutLimit returns cutTransmits, or more if RetransmitMult is above its default of 4. Up to manyMembers the limit
// is 1.5 times as high. News is slower there, so the pattern often changes while news spreads, and may then leave out a member.
func (c *Core) cutLimit() int {
	limit := max(cutTransmits, c.p.RetransmitMult+c.p.RetransmitMult/2)
	if !c.countsBytes() {
		limit += limit / 2
	}
	return limit
}

// missesAreRepaired reports whether push/pulls are on, and 99 % of the members present have announced flagShort.
// Only these members have extra rounds of push/pull under load: see expectMisses.
func (c *Core) missesAreRepaired(now time.Time) bool {
	l := c.load
	if now.Sub(l.counted) >= recountPause {
		others := 0
		for _, m := range c.table.all {
			if !m.gone() && !m.node.readsShort() {
				others++
			}
		}
		l.counted, l.repaired = now, 100*others <= c.table.live()
	}
	return l.repaired && c.p.PushPullInterval > 0
}

// countsBytes reports whether a round under load costs only its bytes. Up to manyMembers each round costs a whole
// interval. So a node sends no more packets there than without load, and news takes half a second to a second.
func (c *Core) countsBytes() bool { return c.table.live() > manyMembers }

// wakeLoad is wakeGossip under load.
func (c *Core) wakeLoad(now time.Time) {
	if t, due := &c.load.timer, c.nextLoadRound(now); !t.Scheduled() || due.Before(t.At()) {
		c.timers.Set(now, t, due)
	}
}

// nextLoadRound is nextRound under load.
func (c *Core) nextLoadRound(now time.Time) time.Time {
	l, interval := c.load, c.p.GossipInterval
	if !c.countsBytes() {
		return c.nextRound(now, l.last, l.full)
	}
	pause := interval // for repeats, which later news is likely to take along
	switch {
	case c.pacer.crashRounds > 0, c.gossip.of(classAccusation).LeastSent() == 0:
		pause = 0
	case c.congestion.slow(now), now.Before(c.congestion.failingUntil):
		// More packets would make the transport worse.
	case l.full:
		pause = 0
	case c.pacer.fresh > 0, c.self != nil && c.self.news != nil: // UpdateNode and Leave wait for this node's news
		pause = interval * loadPausePercent / 100
	}
	due := maxTime(l.last.Add(pause), now.Add(interval/gossipBatch))
	due = maxTime(due, c.pacer.budget().Add(-(loadBurst-1)*interval))
	return maxTime(due, l.packetsPaid.Add(-gossipBurst*interval/loadRounds))
}

// loadRound sends a round of news about members under load.
func (c *Core) loadRound(now time.Time) {
	if c.gossip.len() == 0 {
		return
	}
	c.trace(TraceEvent{Kind: TraceGossip})
	l, interval, limit := c.load, c.p.GossipInterval, c.transmitLimit()
	targets := c.gossipTargets(now, l.full)
	if len(targets) == 0 {
		if len(c.busy) == 0 && (c.unheard == 0 || c.leaving) {
			c.dropGossip()
		} else {
			c.timers.Set(now, &l.timer, now.Add(interval/busyRetries))
		}
		return
	}
	if c.gossip.len() > shedAbove && c.missesAreRepaired(now) && c.gossip.shed(c.fx, limit-min(limit, c.cutLimit())/2) {
		c.expectMisses(now)
	}
	bytes := 0
	for _, m := range targets {
		if c.gossip.len() == 0 {
			break
		}
		first := c.firstClass()
		if p := c.loadTarget(now, first, limit); p != nil {
			m = p
		}
		c.beginDatagram(m).Gossip = true
		used, full := c.fillByClass(m, first, limit)
		bytes, l.full, l.fresh = bytes+used, full, false
	}
	l.last, l.packetsPaid = now, maxTime(l.packetsPaid, now).Add(interval/loadRounds)
	cost, burst := interval, time.Duration(gossipBurst)
	if c.countsBytes() {
		cost, burst = min(interval, c.costOf(bytes)), loadBurst
	}
	c.pacer.pay(now, cost, (burst-1+gossipOverdraft)*interval)
	c.pacer.countRound(limit / c.p.GossipNodes)
	if c.gossip.len() > 0 {
		c.wakeLoad(now)
	}
}

// costOf returns what some bytes take from the budget, in which GossipNodes full packets cost one GossipInterval.
func (c *Core) costOf(bytes int) time.Duration {
	return time.Duration(float64(c.p.GossipInterval) * float64(bytes) / float64(max(1, c.p.GossipNodes*c.p.PacketRoom)))
}

// firstClass returns the class that fills the next packet first. That is classAccusation for half of the
// packets, and each other class for a sixth. So no class starves, however long its messages are.
func (c *Core) firstClass() class {
	if first := class(c.rng.IntN(6)); first <= classUpdate {
		return first
	}
	return classAccusation
}

// loadTarget is patternTarget under load, for a packet that begins with the class first. It returns nil for a
// random member. Joins and updates never travel with a ping here, so zones need no second step among all
// members, as they do in patternTarget. There are three cases:
//
//   - Fresh news goes to the pattern's first step. So a member misses it only if the member before it does.
//   - If the last packet was full, the step depends on how often the next news of leadingClass has been sent.
//   - Otherwise each packet has all the news, and the next two steps take turns with random members.
func (c *Core) loadTarget(now time.Time, first class, limit int) *member {
	l, sent := c.load, 0
	switch {
	case l.fresh:
	case l.full:
		class := c.leadingClass(first)
		sent = max(0, c.gossip.of(class).LeastSent()-c.cutHeadStart(now, class))
	default:
		l.turn = (l.turn + 1) % (cutTransmits - patternStep)
		sent = 1 + l.turn
	}
	if sent%patternStep != 0 || !c.followsPattern() {
		return nil
	}
	return c.memberAtStep(now, sent/patternStep, limit)
}
