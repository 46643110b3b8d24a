package gossip

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// updatePacer decides when the next round with updates about members is due. On average there is at most one round
// per GossipInterval. A fresh update gets FreshPackets packets at once, so that it travels at the
// pace of the network. These reach nearly all members. The other transmissions only make up
// for loss, so they wait, and share packets with pings, acks and later updates:
//
//	updates  ▼                   ▼
//	rounds   ││           │      ││           │           │
//
// The more of the budget is used up, the longer fresh updates wait for more updates. Waiting saves
// nothing when packets are full, so then up to Burst rounds follow one another quickly.
//
// Each round with updates uses up one interval of the budget. A round that only asks the
// Delegate, and gets nothing, is free: otherwise a program with a Delegate would never
// regain its credit.
//
// Updates about newcomers have a budget of their own. When hundreds of members join, they
// fill every round for a minute, and other updates must not wait for them. So urgent rounds,
// those with other updates, are counted a second time by themselves.
//
// While members keep changing, other rules apply: see load.go. For the broadcasts of the Delegate see userPacer.
type updatePacer struct {
	last            time.Time // when the last round was sent
	busyUntil       time.Time // moves on by one interval with each round that has updates about members
	urgentBusyUntil time.Time // the same for urgent rounds alone
	urgentRounds    int       // rounds still to come that are urgent
	due             time.Time // when the updates about members need their next round, or zero
	gatherUntil     time.Time // see Gather
	full            bool      // the last packet had no room for all updates
	fresh           int       // rounds still to come for fresh updates about members
	crashRounds     int       // rounds still to come for updates about a crash, which never wait
}

const (
	// Fresh updates wait GossipInterval/batchShare for more updates, so that one packet can
	// carry a burst of them.
	batchShare = 40

	// FreshPackets is how many packets follow quickly on fresh updates: two rounds by default.
	FreshPackets = 6

	// repeatIntervals is how many intervals lie between rounds that only repeat updates.
	repeatIntervals = 10

	// Fresh updates wait a whole interval when freshBurst rounds of the budget are used up.
	freshBurst = 32

	// Burst is how many rounds of full packets may follow one another after a quiet time.
	Burst = 64

	// Overdraft is how many intervals updates about newcomers wait at most for their
	// next round, after other updates have used up the budget too.
	Overdraft = 5
)

// markUrgent says that there are updates which are not about newcomers. The next round decides in
// how many rounds they are sent.
func (p *updatePacer) markUrgent() { p.urgentRounds = math.MaxInt }

// nextFull returns when the next round is due if waiting would save no packets.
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

// budget returns until when the budget for the waiting updates is used up.
func (p *updatePacer) budget() time.Time {
	if p.urgentRounds > 0 {
		return p.urgentBusyUntil
	}
	return p.busyUntil
}

// freshGap returns the time between two rounds with fresh updates. It grows with the third
// power of the budget that is used: an eighth of an interval after half of a burst, and
// four thirds at most.
func freshGap(used, interval time.Duration, burst float64) time.Duration {
	share := min(1.1, max(0, float64(used)/float64(interval)/burst))
	return time.Duration(share * share * share * float64(interval))
}

// nextTick returns when the next round is due if there are no bursts: one interval after
// the last one, or after a multiple of it.
func (p *updatePacer) nextTick(now time.Time, interval time.Duration) time.Time {
	due := p.last.Add(interval)
	if missed := now.Sub(due); missed > 0 {
		due = due.Add(missed.Truncate(interval) + interval)
	}
	return swim.MaxTime(due, now.Add(interval/batchShare))
}

// takesUpdates reports whether the round that begins now carries the waiting updates. A round that
// only asks a silent Delegate does not, because repeats would then cost packets of their own.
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

// sent records that a round is being sent. hasUpdates says whether there were any about members, and
// rounds is how many rounds it takes to send each update often enough.
func (p *updatePacer) sent(now time.Time, interval time.Duration, hasUpdates bool, rounds int) {
	p.last = now
	if hasUpdates {
		p.pay(now, interval, (Burst-1+Overdraft)*interval)
	}
	p.countRound(rounds)
}

// pay takes cost from the budget. An urgent round is paid from both budgets, but it leaves p.paid at
// most maxDebt ahead of now.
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

// forgive drops the part of both debts that lies after until.
func (p *updatePacer) forgive(until time.Time) {
	if p.busyUntil.After(until) {
		p.busyUntil = until
	}
	if p.urgentBusyUntil.After(until) {
		p.urgentBusyUntil = until
	}
}

// countRound takes one off the rounds that are still to come. rounds is as in sent.
func (p *updatePacer) countRound(rounds int) {
	p.fresh = max(0, p.fresh-1)
	p.crashRounds = max(0, p.crashRounds-1)
	p.urgentRounds = max(0, min(p.urgentRounds, rounds)-1)
}
