package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// The manual describes this under "Gossip and push/pull" in docs/protocol.md.

// Normally gossip is rate-limited by rounds (one packet to each of GossipNodes members), and each
// update takes two. A few changes a second would exhaust that limit with packets that are nearly
// empty. So during such high churn a node gossips updates by other rules:
//
//   - Each class of updates has its own queue.
//   - Joins and metadata changes are sent less often, and in a short encoding to members that have
//     announced FlagShort. Large ones are sent only on request (offer.go).
//   - The rate limit counts bytes: GossipNodes full packets per GossipInterval. A minimum gap
//     between rounds limits the number of packets.
//
// The broadcasts of the Delegate keep their own rounds and their own rate limit.

// churn is the state of gossip during high churn.
type churn struct {
	last             time.Time // when the last round was sent
	packetsBusyUntil time.Time // limits packets: each round adds GossipInterval/churnRounds
	step             int       // counter with which ChurnStep varies the targets
	fresh            bool      // an update was queued after the last packet
	full             bool      // the last packet had no room for all updates

	// Members that announce swim.FlagShort run extra push/pulls during high churn, which repair
	// what gossip has missed. If nearly all do, gossip may send updates less often.
	counted  time.Time // when the members with FlagShort were last counted
	repaired bool      // 99 % of the members have announced FlagShort
}

const (
	// churnBegins is the threshold for high churn, in GossipIntervals. Both the gossip rate limiter
	// and Pacer.changes must be that far ahead of the clock. The normal rules then already delay
	// new updates by an eighth of an interval.
	churnBegins = freshBurst / 2

	// changeWeight is how many GossipIntervals each change of a member adds to the churn measure
	// Pacer.changes, which is capped at twice churnBegins. By default, high churn thus needs over
	// 2.5 changes a second, and ends up to 6.4 s after the last.
	changeWeight = 2

	// churnBurst is how many rounds of full packets may be sent in a burst during high churn. It
	// exceeds Burst, because that may be used up when the churn is detected. The 16 extra rounds
	// can send a short update about each of some 300 members six times.
	churnBurst = Burst + 16

	// During high churn, gossip rounds are at least churnGapPercent percent of GossipInterval
	// apart: 100 packets a second by default. Suspect messages and full packets do not wait that
	// long. They are limited to churnRounds rounds per interval, after the first Burst rounds.
	churnGapPercent = 15
	gapMembers      = 200 // with n members, rounds are gapMembers/n - 0.05 intervals apart
	churnRounds     = 8

	// CutTransmits is how often a join or a metadata change is sent during high churn, if members
	// that miss it will get it by push/pull. In a test with 1,000 members and 5 % packet loss, six
	// times sufficed for all of 2,000 updates.
	CutTransmits = 6

	// When more than ShedAbove updates wait, joins and metadata changes are dropped after half of
	// their transmissions.
	ShedAbove = 1000

	// recountInterval is the time between two counts of the members with FlagShort. Each count
	// reads the whole member list.
	recountInterval = 10 * time.Second
)

// InHighChurn reports whether this node gossips by the rules for high churn.
func (p *Pacer) InHighChurn() bool { return p.churn != nil }

// Changed counts a change of a member. It reports whether changes have just become so frequent that
// the rules for high churn begin to apply.
func (p *Pacer) Changed(now time.Time) (begins bool) {
	interval := p.params.GossipInterval
	at := now.Sub(p.table.Epoch())
	p.changes = min(max(p.changes, at)+changeWeight*interval, at+2*churnBegins*interval)
	if p.churn != nil || !p.allowsChurnRules() {
		return false
	}
	fewChanges := p.changes-at < churnBegins*interval
	budgetIsLeft := p.updates.busyUntil.Sub(now) < churnBegins*interval
	if fewChanges || budgetIsLeft {
		return false
	}
	p.churn = &churn{last: p.updates.last}
	p.updates.full = false
	return true
}

// ChurnEnds leaves the rules for high churn if they no longer apply, and reports whether it has.
// That happens when the changes have stopped and the gossip rate limiter has recovered, or when
// allowsChurnRules is false.
func (p *Pacer) ChurnEnds(now time.Time) bool {
	if p.churn == nil {
		return false
	}
	used := swim.MaxTime(p.updates.busyUntil, p.updates.urgentBusyUntil).Sub(now)
	if p.allowsChurnRules() && (p.changes > now.Sub(p.table.Epoch()) || used >= churnBegins*p.params.GossipInterval) {
		return false
	}
	p.updates.last = swim.MaxTime(p.updates.last, p.churn.last)
	p.churn = nil
	p.updates.forgive(now.Add(Burst * p.params.GossipInterval))
	return true
}

// allowsChurnRules reports whether the settings and the cluster size allow the rules for
// high churn.
func (p *Pacer) allowsChurnRules() bool {
	gossips := p.params.GossipInterval > 0 && p.params.GossipNodes > 0
	return gossips && p.params.Has(swim.MechEagerGossip) && p.table.Len() > swim.FewMembers
}

// churnGap returns the time between two gossip rounds with new joins or metadata changes, during
// high churn. In a larger cluster an update needs more rounds, so the time is shorter. It is a
// whole GossipInterval up to 190 members, and shortest from 1,000 on.
func (p *Pacer) churnGap() time.Duration {
	percent := min(100, max(churnGapPercent, 100*gapMembers/float64(max(1, p.table.Live()))-5))
	return time.Duration(float64(p.params.GossipInterval) * percent / 100)
}

// CutLimit returns how often a join or a metadata change is sent during high churn: CutTransmits,
// or more if RetransmitMult is above its default of 4.
func (p *Pacer) CutLimit() int {
	return max(CutTransmits, p.params.RetransmitMult+p.params.RetransmitMult/2)
}

// RecountIsDue reports whether the result of Repaired is outdated, so that the caller must count
// the members and call Recounted first.
func (p *Pacer) RecountIsDue(now time.Time) bool { return now.Sub(p.churn.counted) >= recountInterval }

// Recounted records others, the number of alive or suspect members that run no extra push/pulls
// during high churn (they lack FlagShort).
func (p *Pacer) Recounted(now time.Time, others int) {
	p.churn.counted = now
	p.churn.repaired = 100*others <= p.table.Live()
}

// Repaired reports whether nearly all members run extra push/pulls during high churn, and so get
// the updates that gossip fails to bring them.
func (p *Pacer) Repaired() bool { return p.churn.repaired && p.params.PushPullInterval > 0 }

// ChurnPacketFull reports whether the last packet during high churn had no room for all updates.
func (p *Pacer) ChurnPacketFull() bool { return p.churn.full }

// ChurnStep helps to choose the target of the next packet during high churn. The target depends on
// how often the packet's updates have been sent (pattern.go). ChurnStep returns the count to
// assume:
//
//   - For a new update it is 0, which selects the first fixed target. So a member misses the update
//     only if its fixed sender does.
//   - If the last packet was full, ok is false. The caller uses the real count of the first update.
//   - Otherwise each packet holds all updates, and the count rotates through the next two fixed
//     targets and random ones.
func (p *Pacer) ChurnStep() (sent int, ok bool) {
	l := p.churn
	if l.fresh || l.full {
		return 0, l.fresh
	}
	l.step = (l.step + 1) % (CutTransmits - PatternStep)
	return 1 + l.step, true
}

// SentInChurn counts a gossip round of that many bytes against the rate limits for high churn.
func (p *Pacer) SentInChurn(now time.Time, bytes int) {
	l, interval := p.churn, p.params.GossipInterval
	l.last = now
	l.packetsBusyUntil = swim.MaxTime(l.packetsBusyUntil, now).Add(interval / churnRounds)
	p.updates.pay(now, min(interval, p.CostOf(bytes)), (churnBurst-1+Overdraft)*interval)
	p.updates.countRound(p.TransmitLimit() / p.params.GossipNodes)
}

// CostOf returns how long the gossip rate limit takes to allow that many bytes. It allows
// GossipNodes full packets per GossipInterval.
func (p *Pacer) CostOf(bytes int) time.Duration {
	return time.Duration(float64(p.params.GossipInterval) * float64(bytes) / float64(max(1, p.params.GossipNodes*p.params.PacketRoom)))
}
