package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
)

// Round is what all packets of a round have in common.
type Round struct {
	Limit      int  // the transmit limit
	HasUpdates bool // the round carries updates about members
	Routine    bool // the round has neither updates nor new broadcasts, and only asks the Delegate
	Share      bool // half of the first packet is kept for broadcasts, except within a burst of updates
	Needed     int  // packets that are sent even if they are not full: see congestion
}

// Begin decides what a round of that many packets carries, and takes its cost from the budgets. waiting is the length
// of the queue. Under load the round carries only broadcasts.
func (p *Pacer) Begin(now time.Time, packets, waiting int) Round {
	interval, userFresh := p.params.GossipInterval, p.user.fresh
	r := Round{Limit: p.TransmitLimit(), Needed: packets}
	r.HasUpdates = p.load == nil && p.updates.takesUpdates(now, waiting, userFresh)
	r.Routine = !r.HasUpdates && !userFresh
	r.Share = p.params.UserGossip && (userFresh || now.Sub(p.updates.last) >= interval/2)
	switch {
	case r.HasUpdates:
	case p.Slow(now):
		r.Needed = min(1, packets)
	case p.Congested(now): // a failing transport gets two, because one may be lost
		r.Needed = min(2, packets)
	}
	if userFresh {
		p.user.fresh = false
		if p.user.busyUntil.Sub(now) < userBurst*interval { // rounds for other updates must not run up a debt
			p.user.busyUntil = swim.MaxTime(p.user.busyUntil, now).Add(2 * interval) // for the repeats too
		}
	}
	p.updates.sent(now, interval, r.HasUpdates, r.Limit/max(1, p.params.GossipNodes))
	return r
}

// Filled follows a packet with updates. full says that it had no room for all updates.
func (p *Pacer) Filled(full bool) {
	if p.load != nil {
		p.load.full, p.load.fresh = full, false
	} else {
		p.updates.full = full
	}
}

// Full reports whether the last packet of a Round had no room for all updates.
func (p *Pacer) Full() bool { return p.updates.full }

// End follows the last packet of r.
func (p *Pacer) End(r Round, recentRefutation bool) {
	if p.updates.full {
		p.updates.fresh = p.freshRounds(recentRefutation) // for the updates that had no room
	} else if r.HasUpdates && p.expectsUpdates(recentRefutation) {
		// The round costs a quarter more. So a steady flow of accusations and refutations travels in fewer and fuller packets.
		p.updates.urgentBusyUntil = p.updates.urgentBusyUntil.Add(p.params.GossipInterval / 4)
	}
}

// Debt returns for how long the budget for updates about members is used up.
func (p *Pacer) Debt(now time.Time) time.Duration { return max(0, p.updates.busyUntil.Sub(now)) }

// TransmitLimit returns how often each update is sent.
func (p *Pacer) TransmitLimit() int { return transmit.Limit(p.params.RetransmitMult, p.table.Len()) }

// ManyHaveCrashed reports whether this node is spreading the update about a crash that has hit many members,
// but fewer than half. Then gossip leaves out the accused, because it would otherwise miss some of the
// living. An accused member that lives is told by the pings of witnesses and of final probes.
func (p *Pacer) ManyHaveCrashed() bool {
	failing := p.suspectOrDead()
	return p.updates.crashRounds > 0 && ManySuspects <= failing && failing < p.table.Count(swim.Alive)
}

func (p *Pacer) suspectOrDead() int { return p.table.Count(swim.Suspect) + p.table.Count(swim.Dead) }

// IsBehind reports whether more updates wait than gossip sends in a ProbeInterval.
func (p *Pacer) IsBehind(waiting int) bool {
	const updateSize = 64 // bytes, roughly
	if p.params.GossipInterval <= 0 {
		return true
	}
	rounds := float64(p.params.ProbeInterval) / float64(p.params.GossipInterval)
	return float64(waiting)*float64(p.TransmitLimit())*updateSize > rounds*float64(p.params.GossipNodes)*float64(p.params.PacketRoom)
}
