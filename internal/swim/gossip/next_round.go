// Package gossip holds the updates that wait to be gossiped, and decides when the next round of
// gossip is due. Gossip at fixed ticks would delay each hop by up to a GossipInterval. So new
// updates are sent at once, and a budget keeps the average traffic at that of fixed ticks.
//
// An update is an alive, suspect or dead message about one member. A round is one packet to each of
// GossipNodes members. The budget is one round per GossipInterval, and a quiet node saves it up for
// a burst. During high churn other rules apply. Broadcasts are the messages of the Delegate, which
// have a separate budget.
//
//	next_round, pacer_*      when the next round is due
//	round                    what a round may carry
//	queue, answered          the updates that wait; which acks may carry them
//	churn, offer             the rules for high churn
//	forward                  forwarding a flood of broadcasts
//	congestion, pattern      a slow transport; the fixed pattern of targets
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
	forwardQueues *[transmit.ForwardQueues]forwardQueue // nil until broadcasts are first forwarded
	forwardAcks   []uint32
	congestion    congestion
	churn         *churn // nil except during high churn
	// changes measures churn, like a leaky bucket: each change of a member moves this time further
	// ahead of the clock. It is counted from the table's epoch.
	changes time.Duration
}

// NewPacer returns a Pacer that has sent nothing yet.
func NewPacer(p *swim.Params, members *table.Summary) Pacer { return Pacer{params: p, table: members} }

// Next returns when to gossip the waiting updates. own means that one of them is about this node.
// During high churn, use NextInChurn.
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

// afterLast returns when the next gossip round is due, given the last round and the rate limit.
func (p *Pacer) afterLast(now time.Time, own bool) time.Time {
	// Do not delay an update about this node for batching, because UpdateNode and Leave block until
	// it is sent.
	if p.updates.full || p.updates.crashRounds > 0 || own {
		return p.updates.nextFull(now, p.params.GossipInterval)
	}
	return p.updates.next(now, p.updates.last, p.params.GossipInterval)
}

// Gather delays the gossip of updates by wait, so that they can be batched, and returns the end of
// the delay. They leave earlier only along with new broadcasts of the program. Until they have been
// sent, further calls do not extend the delay. A wait of 0 cancels it.
func (p *Pacer) Gather(now time.Time, wait time.Duration) (until time.Time) {
	if wait == 0 {
		p.updates.gatherUntil = time.Time{}
	} else if p.updates.gatherUntil.IsZero() {
		p.updates.gatherUntil = now.Add(wait)
	}
	return p.updates.gatherUntil
}

// NextInChurn returns when to gossip the waiting updates during high churn. unsentSuspicion means
// that a suspect message, a refutation or an update about this node has not been sent even once.
func (p *Pacer) NextInChurn(now time.Time, own, unsentSuspicion bool) time.Time {
	l, interval := p.churn, p.params.GossipInterval
	gap := interval // the default is for repeats, which can share a packet with later updates
	switch {
	case p.updates.crashRounds > 0, unsentSuspicion:
		gap = 0
	case p.Congested(now):
		// Keep the whole interval, because more packets would make the congestion worse.
	case l.full:
		gap = 0
	case p.updates.fresh > 0, own: // UpdateNode and Leave block until their update is sent
		gap = p.churnGap()
	}
	due := swim.MaxTime(l.last.Add(gap), now.Add(interval/batchShare))
	due = swim.MaxTime(due, p.updates.budget().Add(-(churnBurst-1)*interval))
	return swim.MaxTime(due, l.packetsBusyUntil.Add(-Burst*interval/churnRounds))
}

// NextForUser returns when to ask the Delegate for broadcasts next. ok is false if it has none.
func (p *Pacer) NextForUser(now time.Time) (due time.Time, ok bool) {
	return p.user.next(now, p.updates.last, p.params.GossipInterval), p.params.UserGossip && !p.user.empty
}

// UserIsEmpty reports whether the Delegate is known to have no broadcasts.
func (p *Pacer) UserIsEmpty() bool { return p.user.empty }

// SetLast sets the time of the last gossip round, without counting it against the rate limit.
func (p *Pacer) SetLast(last time.Time) { p.updates.last = last }

// MarkUrgent records that updates other than joins are waiting. They have a separate rate limit, so
// that a mass join does not delay them.
func (p *Pacer) MarkUrgent() { p.updates.markUrgent() }

// Queued records that an update was queued, and plans to gossip it soon. crash means that the
// update reports a crash that fast crash detection has found.
func (p *Pacer) Queued(recentRefutation, crash bool) {
	if p.churn != nil {
		p.churn.fresh = true
	}
	p.updates.fresh = p.freshRounds(recentRefutation)
	switch {
	case !crash:
	case p.suspectOrDead() >= ManySuspects: // many packets go to crashed members, so repeat at once
		p.ExpediteRepeats()
	case recentRefutation: // packets are being lost, so add a round
		p.updates.crashRounds = max(p.updates.crashRounds, p.freshRounds(false)+1)
	default:
		p.Expedite(false)
	}
}

// ExpediteRepeats sends all transmissions of an update about a crash without delay, and not only
// the first ones.
func (p *Pacer) ExpediteRepeats() {
	p.updates.crashRounds = p.TransmitLimit()/max(1, p.params.GossipNodes) + 1
}

// Expedite sends the next few rounds of gossip without delay, as for an update about a crash.
func (p *Pacer) Expedite(recentRefutation bool) {
	p.updates.crashRounds = max(p.updates.crashRounds, p.freshRounds(recentRefutation))
}

// freshRounds returns how many gossip rounds are sent in quick succession for a new update. If more
// updates are expected, it is half as many, because their packets will carry this update too.
func (p *Pacer) freshRounds(recentRefutation bool) int {
	packets := FreshPackets
	if p.expectsUpdates(recentRefutation) {
		packets /= 2
	}
	return 1 + (packets-1)/max(1, p.params.GossipNodes)
}

// expectsUpdates reports whether more suspect messages, refutations or dead messages are likely to
// follow soon. recentRefutation means that some suspect has just refuted.
func (p *Pacer) expectsUpdates(recentRefutation bool) bool {
	if recentRefutation {
		return true
	}
	return p.table.Count(swim.Suspect) >= ManySuspects && p.updates.crashRounds == 0
}

// ManySuspects is the number of suspects from which this node expects a steady flow of suspect and
// dead messages. Older updates can then be repeated in the same packets.
const ManySuspects = 4
