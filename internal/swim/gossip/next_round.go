// Package gossip decides which updates wait to be gossiped, and when the next round of gossip is due.
//
// An update is one statement about a member. A round is one packet to each of GossipNodes members. The budget is one
// round in each GossipInterval, and a quiet node saves it up for a burst. A node is under load while members keep
// changing, and other rules apply then. Broadcasts are the messages of the Delegate, which have a budget of their own.
//
//	next_round, pacer_*      when the next round is due
//	round                    what it may carry
//	queue, answered          the updates that wait; which answers may carry them
//	load, offer              the rules under load
//	lane                     a flood of broadcasts
//	congestion, pattern      a slow transport; the distances of targets
//
// The core chooses the targets and encodes the packets.
package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// Pacer decides when the next round of gossip is due, and what it may carry.
type Pacer struct {
	params *swim.Params
	table  *table.Summary

	updates       updatePacer
	user          userPacer
	backlog       transmit.Backlog
	forwardQueues *[transmit.ForwardQueues]forwardQueue // nil before the first flood
	forwardAcks   []uint32
	congestion    congestion
	load          *load         // nil without load
	changes       time.Duration // since the epoch of the table; runs ahead of the time while members change: see Changed
}

// NewPacer returns a Pacer with its whole budget.
func NewPacer(p *swim.Params, members *table.Summary) Pacer { return Pacer{params: p, table: members} }

// Next returns when the next round with updates about members is due without load. own says that one of the updates is
// about this node.
func (p *Pacer) Next(now time.Time, own bool) time.Time {
	due := p.updates.nextTick(now, p.params.GossipInterval)
	if p.params.Has(swim.MechEagerGossip) {
		due = p.afterLast(now, own)
	}
	if p.updates.due.Before(now) || due.Before(p.updates.due) {
		p.updates.due = due
	}
	return p.updates.due
}

// afterLast returns when the budget allows the next round.
func (p *Pacer) afterLast(now time.Time, own bool) time.Time {
	if p.updates.full || p.updates.crashRounds > 0 || own { // UpdateNode and Leave wait for this node's update
		return p.updates.nextFull(now, p.params.GossipInterval)
	}
	return p.updates.next(now, p.updates.last, p.params.GossipInterval)
}

// Gather keeps the updates about members out of the rounds for that long, and returns the end of the wait. Only a round
// with new broadcasts takes the updates along. The wait does not grow before a round has had updates, and 0 ends it.
func (p *Pacer) Gather(now time.Time, wait time.Duration) (until time.Time) {
	if wait == 0 {
		p.updates.gatherUntil = time.Time{}
	} else if p.updates.gatherUntil.IsZero() {
		p.updates.gatherUntil = now.Add(wait)
	}
	return p.updates.gatherUntil
}

// NextUnderLoad is Next under load. accusation is true while an update of class Accusation has never been sent.
// That class has suspect messages, refutations and the updates about this node, but no dead messages about others.
func (p *Pacer) NextUnderLoad(now time.Time, own, unsentSuspicion bool) time.Time {
	l, interval := p.load, p.params.GossipInterval
	gap := interval // for repeats, which later updates are likely to take along
	switch {
	case p.updates.crashRounds > 0, unsentSuspicion:
		gap = 0
	case p.Congested(now):
		// More packets would make the transport worse.
	case l.full:
		gap = 0
	case p.updates.fresh > 0, own: // UpdateNode and Leave wait for this node's update
		gap = p.loadGap()
	}
	due := swim.MaxTime(l.last.Add(gap), now.Add(interval/batchShare))
	due = swim.MaxTime(due, p.updates.budget().Add(-(loadBurst-1)*interval))
	return swim.MaxTime(due, l.packetsBusyUntil.Add(-Burst*interval/loadRounds))
}

// NextForUser returns when the Delegate is asked for broadcasts next, if it may have any.
func (p *Pacer) NextForUser(now time.Time) (due time.Time, ok bool) {
	return p.user.next(now, p.updates.last, p.params.GossipInterval), p.params.UserGossip && !p.user.empty
}

// UserIsEmpty reports whether the Delegate is known to have no broadcasts.
func (p *Pacer) UserIsEmpty() bool { return p.user.empty }

// SetLast counts a round without packets at that time.
func (p *Pacer) SetLast(last time.Time) { p.updates.last = last }

// MarkUrgent says that there are updates which are not about newcomers. They have a burst of rounds of their own.
func (p *Pacer) MarkUrgent() { p.updates.markUrgent() }

// Queued says that an update was queued. crash says that witnesses have seen its member crash.
func (p *Pacer) Queued(recentRefutation, crash bool) {
	if p.load != nil {
		p.load.fresh = true
	}
	p.updates.fresh = p.freshRounds(recentRefutation)
	switch {
	case !crash:
	case p.suspectOrDead() >= ManySuspects: // much of the gossip goes to members that have crashed, so the repeats cannot wait
		p.ExpediteRepeats()
	case recentRefutation: // packets are being lost
		p.updates.crashRounds = max(p.updates.crashRounds, p.freshRounds(false)+1)
	default:
		p.Expedite(false)
	}
}

// ExpediteRepeats lets all transmissions of the update about a crash follow quickly, and not only the first ones.
func (p *Pacer) ExpediteRepeats() {
	p.updates.crashRounds = p.TransmitLimit()/max(1, p.params.GossipNodes) + 1
}

// Expedite lets the next rounds follow as quickly as those with the update about a crash.
func (p *Pacer) Expedite(recentRefutation bool) {
	p.updates.crashRounds = max(p.updates.crashRounds, p.freshRounds(recentRefutation))
}

// freshRounds returns how many rounds follow quickly on fresh updates. While updates keep coming
// there are half as many, because the rounds for the next update will carry this update too.
func (p *Pacer) freshRounds(recentRefutation bool) int {
	packets := FreshPackets
	if p.expectsUpdates(recentRefutation) {
		packets /= 2
	}
	return 1 + (packets-1)/max(1, p.params.GossipNodes)
}

// expectsUpdates reports whether more accusations, refutations or verdicts are likely to follow soon.
// unsettled says that a suspect has refuted lately.
func (p *Pacer) expectsUpdates(recentRefutation bool) bool {
	if recentRefutation {
		return true
	}
	return p.table.Count(swim.Suspect) >= ManySuspects && p.updates.crashRounds == 0
}

// ManySuspects is the number of suspects from which on confirmations and verdicts come so often that
// their packets can carry the repeats of older updates.
const ManySuspects = 4
