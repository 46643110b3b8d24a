package gossip

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// updatePacer decides when updates about members are gossiped next. A round is one packet to each
// of GossipNodes members. A rate limit, the budget, allows one round per GossipInterval on average.
//
// A fresh (newly queued) update gets FreshPackets packets at once, which spreads it to nearly all
// members. Its later repeats only make up for loss, so they wait, and share packets with pings,
// acks and later updates:
//
//	updates  ▼                   ▼
//	rounds   ││           │      ││           │           │
//
// The more of the budget is used up, the longer fresh updates wait to be batched. Waiting saves
// nothing when packets are full, so then up to Burst rounds follow one another quickly.
//
// A round that only polls the Delegate, and gets nothing, is free. Otherwise the budget of a
// program with a Delegate would never recover.
//
// When hundreds of members join, the updates about them fill every round for a minute, and other
// updates must not wait for them. So a round with other updates is urgent, and is limited by a
// second budget.
//
// churn.go has the rules for high churn, and userPacer those for the broadcasts of the Delegate.
type updatePacer struct {
	last            time.Time // when the last round was sent
	busyUntil       time.Time // rate limiter: each round moves it a GossipInterval ahead
	urgentBusyUntil time.Time // a second rate limiter, for rounds with urgent updates
	urgentRounds    int       // rounds still to send with updates other than joins
	due             time.Time // when the next round with updates is planned, or zero
	gatherUntil     time.Time // end of the delay that Gather has set, or zero
	full            bool      // the last packet had no room for all updates
	fresh           int       // quick rounds still to send for newly queued updates
	crashRounds     int       // rounds still to send without delay, for updates about a crash
}

const (
	// New updates wait GossipInterval/batchShare before they are sent, so that one packet can carry
	// a burst of them.
	batchShare = 40

	// FreshPackets is how many packets carry a new update right away: two gossip rounds by default.
	FreshPackets = 6

	// With no new updates, old ones are gossiped again every repeatIntervals GossipIntervals.
	repeatIntervals = 10

	// The more a node has gossiped recently, the longer it batches new updates. The wait reaches a
	// whole GossipInterval when the node is freshBurst rounds ahead of its average rate.
	freshBurst = 32

	// Burst is how many gossip rounds with full packets may be sent back to back after a quiet
	// time.
	Burst = 64

	// Updates other than joins are sent first, but also count against the rate limit for joins.
	// Overdraft caps the delay that they can cause for the gossip of joins, in GossipIntervals.
	Overdraft = 5
)

// markUrgent lets the next gossip rounds use the separate rate limit for updates other than joins.
// The count starts unlimited; countRound lowers it to the rounds that one update needs.
func (p *updatePacer) markUrgent() { p.urgentRounds = math.MaxInt }

// nextFull returns the earliest time at which the rate limit allows the next gossip round. It is
// used when waiting for more updates would save no packets.
func (p *updatePacer) nextFull(now time.Time, interval time.Duration) time.Time {
	return swim.MaxTime(p.budget().Add(-(Burst-1)*interval), now.Add(interval/batchShare))
}

// next returns when the next round with updates about members is due, after the one at last.
func (p *updatePacer) next(now, last time.Time, interval time.Duration) time.Time {
	due := last.Add(repeatIntervals * interval)
	if p.fresh > 0 {
		due = last.Add(freshGap(p.budget().Sub(last), interval, freshBurst))
	}
	return swim.MaxTime(due, p.nextFull(now, interval))
}

// budget returns the state of the rate limiter in force: the time at which it will have fully
// recovered. While updates other than joins wait, their separate limiter is in force.
func (p *updatePacer) budget() time.Time {
	if p.urgentRounds > 0 {
		return p.urgentBusyUntil
	}
	return p.busyUntil
}

// freshGap returns how long to batch new updates after the last gossip round. The wait grows with
// the cube of used, the time that the rate limiter needs to recover. It is an eighth of interval at
// half of the allowed burst, and four thirds at most.
func freshGap(used, interval time.Duration, burst float64) time.Duration {
	share := min(1.1, max(0, float64(used)/float64(interval)/burst))
	return time.Duration(share * share * share * float64(interval))
}

// nextTick returns when the next round is due if gossip runs at fixed ticks (MechEagerGossip is
// off): a whole number of intervals after the last round.
func (p *updatePacer) nextTick(now time.Time, interval time.Duration) time.Time {
	due := p.last.Add(interval)
	if missed := now.Sub(due); missed > 0 {
		due = due.Add(missed.Truncate(interval) + interval)
	}
	return swim.MaxTime(due, now.Add(interval/batchShare))
}

// takesUpdates reports whether the gossip round that begins now carries the waiting updates. Before
// they are due, they go only along with new broadcasts of the Delegate, or they would cause extra
// packets.
func (p *updatePacer) takesUpdates(now time.Time, waiting int, userFresh bool) bool {
	early := now.Before(p.due) && p.fresh == 0
	if !p.gatherUntil.IsZero() {
		early = now.Before(p.gatherUntil)
	}
	if waiting > 0 && early && !userFresh {
		return false
	}
	p.due, p.full = time.Time{}, false
	return waiting > 0
}

// sent records that a round is being sent. hasUpdates says whether there were any about members,
// and rounds is how many rounds it takes to send each update often enough.
func (p *updatePacer) sent(now time.Time, interval time.Duration, hasUpdates bool, rounds int) {
	p.last = now
	if hasUpdates {
		p.pay(now, interval, (Burst-1+Overdraft)*interval)
	}
	p.countRound(rounds)
}

// pay counts cost against the gossip rate limit. A round with urgent updates counts against their
// separate limit too, and then moves p.busyUntil at most maxDebt ahead of now.
func (p *updatePacer) pay(now time.Time, cost, maxDebt time.Duration) {
	p.busyUntil = swim.MaxTime(p.busyUntil, now).Add(cost)
	p.gatherUntil = time.Time{}
	if p.urgentRounds > 0 {
		p.urgentBusyUntil = swim.MaxTime(p.urgentBusyUntil, now).Add(cost)
		if p.busyUntil.Sub(now) > maxDebt {
			p.busyUntil = now.Add(maxDebt)
		}
	}
}

// forgive caps both gossip rate limiters, so that they have fully recovered by until.
func (p *updatePacer) forgive(until time.Time) {
	if p.busyUntil.After(until) {
		p.busyUntil = until
	}
	if p.urgentBusyUntil.After(until) {
		p.urgentBusyUntil = until
	}
}

// countRound counts one gossip round off those still planned for new, crash and urgent updates.
// rounds is how many rounds one update needs, and caps the urgent ones.
func (p *updatePacer) countRound(rounds int) {
	p.fresh = max(0, p.fresh-1)
	p.crashRounds = max(0, p.crashRounds-1)
	p.urgentRounds = max(0, min(p.urgentRounds, rounds)-1)
}
