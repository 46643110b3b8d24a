package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// The pacer counts rounds, and each update takes two. That suits a quiet cluster, but a few changes a
// second would use up the budget with packets that are nearly empty. So a node is under load while members
// keep changing, and its rounds with updates about members follow other rules:
//
//   - Each class of updates has a queue of its own: see Queue.Divide.
//   - Joins and metadata changes are sent less often, and as short records, to members that have announced FlagShort.
//     Large ones are only offered: see offer.go.
//   - A round costs only the bytes that it sends, and a pause between rounds bounds the number
//     of packets. The budget is still GossipNodes full packets per GossipInterval.
//
// The broadcasts of the Delegate keep their own rounds and their own pace.

// load is the state of gossip under load.
type load struct {
	last             time.Time // when the last round was sent
	packetsBusyUntil time.Time // moves on by GossipInterval/loadRounds with each round
	step             int       // see LoadStep
	fresh            bool      // an update was queued after the last packet
	full             bool      // the last packet had no room for all updates

	counted  time.Time // when repaired was set
	repaired bool      // nearly all members have announced FlagShort
}

const (
	// Load begins when loadBegins intervals of the budget are used up, and Pacer.changes is as far ahead of the
	// time. Fresh updates wait an eighth of an interval by then: see freshGap.
	loadBegins = freshBurst / 2

	// Each change of a member adds changeWeight intervals to Pacer.changes, up to twice loadBegins. So load
	// takes more than 2.5 changes a second by default, and lasts 6.4 s beyond the last one.
	changeWeight = 2

	// loadBurst takes the place of Burst. It is larger, so that a load which begins with the budget used up
	// can send what waits: 16 rounds hold six short records each of some 300 members.
	loadBurst = Burst + 16

	// Rounds follow one another after loadGapPercent percent of GossipInterval or more: 100 packets a second
	// by default. See loadGap. Accusations and full packets do not wait for that. With them there are loadRounds per
	// interval at most, after a burst of Burst.
	loadGapPercent = 15
	gapMembers     = 200 // among n members the pause is gapMembers/n - 0.05 intervals
	loadRounds     = 8

	// CutTransmits is how often a join or a metadata change is sent, if Repaired: see CutLimit.
	// With six transmissions and 5 % of the packets lost, none of 2,000 updates missed one of 1,000 members.
	CutTransmits = 6

	// When more than ShedAbove updates wait, joins and metadata changes are dropped after half of their transmissions.
	ShedAbove = 1000

	// recountInterval is the time between two counts of the members with FlagShort, which read the whole table.
	recountInterval = 10 * time.Second
)

// Loaded reports whether this node is under load.
func (p *Pacer) Loaded() bool { return p.load != nil }

// Changed counts a change of a member, and reports whether a load begins with it.
func (p *Pacer) Changed(now time.Time) (begins bool) {
	interval := p.params.GossipInterval
	at := now.Sub(p.table.Epoch())
	p.changes = min(max(p.changes, at)+changeWeight*interval, at+2*loadBegins*interval)
	if p.load != nil || !p.mayBeLoaded() {
		return false
	}
	fewChanges := p.changes-at < loadBegins*interval
	budgetIsLeft := p.updates.busyUntil.Sub(now) < loadBegins*interval
	if fewChanges || budgetIsLeft {
		return false
	}
	p.load = &load{last: p.updates.last}
	p.updates.full = false
	return true
}

// LoadEnds ends the load if the changes have stopped and the budget has recovered, or if mayBeLoaded forbids it.
// It reports whether it has.
func (p *Pacer) LoadEnds(now time.Time) bool {
	if p.load == nil {
		return false
	}
	used := swim.MaxTime(p.updates.busyUntil, p.updates.urgentBusyUntil).Sub(now)
	if p.mayBeLoaded() && (p.changes > now.Sub(p.table.Epoch()) || used >= loadBegins*p.params.GossipInterval) {
		return false
	}
	p.updates.last = swim.MaxTime(p.updates.last, p.load.last)
	p.load = nil
	p.updates.forgive(now.Add(Burst * p.params.GossipInterval))
	return true
}

// mayBeLoaded reports whether the settings and the size of the cluster allow the rules for load.
func (p *Pacer) mayBeLoaded() bool {
	gossips := p.params.GossipInterval > 0 && p.params.GossipNodes > 0
	return gossips && p.params.Has(swim.MechEagerGossip) && p.table.Len() > swim.FewMembers
}

// loadGap returns the time between two rounds of fresh joins and metadata changes. The more members there are, the more
// rounds an update takes to reach them all. So the pause is a whole interval up to 190 members, and shortest from 1,000 on.
func (p *Pacer) loadGap() time.Duration {
	percent := min(100, max(loadGapPercent, 100*gapMembers/float64(max(1, p.table.Live()))-5))
	return time.Duration(float64(p.params.GossipInterval) * percent / 100)
}

// CutLimit returns CutTransmits, or more if RetransmitMult is above its default of 4.
func (p *Pacer) CutLimit() int {
	return max(CutTransmits, p.params.RetransmitMult+p.params.RetransmitMult/2)
}

// RecountIsDue reports whether Repaired needs a call of Recounted first.
func (p *Pacer) RecountIsDue(now time.Time) bool { return now.Sub(p.load.counted) >= recountInterval }

// Recounted says how many members are present and have not announced FlagShort.
func (p *Pacer) Recounted(now time.Time, others int) {
	p.load.counted = now
	p.load.repaired = 100*others <= p.table.Live()
}

// Repaired reports whether extra push/pulls bring the members the updates that they miss under load.
func (p *Pacer) Repaired() bool { return p.load.repaired && p.params.PushPullInterval > 0 }

// LoadFull reports whether the last packet under load had no room for all updates.
func (p *Pacer) LoadFull() bool { return p.load.full }

// LoadStep says which transmission the next packet under load counts as, for the choice of its target:
//
//   - A fresh update goes to the pattern's first step. So a member misses it only if the member before it does.
//   - If the last packet was full, ok is false: it depends on how often the leading update has been sent.
//   - Otherwise each packet has all the updates, and the next two steps take turns with random members.
func (p *Pacer) LoadStep() (sent int, ok bool) {
	l := p.load
	if l.fresh || l.full {
		return 0, l.fresh
	}
	l.step = (l.step + 1) % (CutTransmits - PatternStep)
	return 1 + l.step, true
}

// SentUnderLoad takes a round with that many bytes from the budget.
func (p *Pacer) SentUnderLoad(now time.Time, bytes int) {
	l, interval := p.load, p.params.GossipInterval
	l.last = now
	l.packetsBusyUntil = swim.MaxTime(l.packetsBusyUntil, now).Add(interval / loadRounds)
	p.updates.pay(now, min(interval, p.CostOf(bytes)), (loadBurst-1+Overdraft)*interval)
	p.updates.countRound(p.TransmitLimit() / p.params.GossipNodes)
}

// CostOf returns what some bytes take from the budget, in which GossipNodes full packets cost one GossipInterval.
func (p *Pacer) CostOf(bytes int) time.Duration {
	return time.Duration(float64(p.params.GossipInterval) * float64(bytes) / float64(max(1, p.params.GossipNodes*p.params.PacketRoom)))
}
