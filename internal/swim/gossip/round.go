package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
)

// Round describes one round of gossip, which sends a packet to each of a few members.
type Round struct {
	Limit      int  // how often each update is sent
	HasUpdates bool // the round carries updates about members
	Routine    bool // no updates or new broadcasts are known; the round only polls the Delegate
	Share      bool // reserve half of the first packet for broadcasts; false in a burst of updates
	Needed     int  // packets that are sent even if they are not full; fewer during congestion
}

// Begin starts a gossip round with the given number of packets. It decides what they carry, and
// counts them against the rate limits. waiting is the number of queued updates. During high churn,
// updates are sent separately, and this round carries only the program's broadcasts.
func (p *Pacer) Begin(now time.Time, packets, waiting int) Round {
	interval, userFresh := p.params.GossipInterval, p.user.fresh
	r := Round{Limit: p.TransmitLimit(), Needed: packets}
	r.HasUpdates = p.churn == nil && p.updates.takesUpdates(now, waiting, userFresh)
	r.Routine = !r.HasUpdates && !userFresh
	r.Share = p.params.UserGossip && (userFresh || now.Sub(p.updates.last) >= interval/2)
	switch {
	case r.HasUpdates:
	case p.Slow(now):
		r.Needed = min(1, packets)
	case p.Congested(now): // a failing transport gets two packets, because one may be lost
		r.Needed = min(2, packets)
	}
	if userFresh {
		p.user.fresh = false
		// Cap the rate limiter of broadcasts at userBurst. Broadcasts also travel early in packets
		// with updates, which would otherwise push it ahead without limit.
		if p.user.busyUntil.Sub(now) < userBurst*interval {
			p.user.busyUntil = swim.MaxTime(p.user.busyUntil, now).Add(2 * interval) // includes the repeats
		}
	}
	p.updates.sent(now, interval, r.HasUpdates, r.Limit/max(1, p.params.GossipNodes))
	return r
}

// Filled is called after a packet was filled with updates. full means that not all of them fitted.
func (p *Pacer) Filled(full bool) {
	if p.churn != nil {
		p.churn.full, p.churn.fresh = full, false
	} else {
		p.updates.full = full
	}
}

// Full reports whether the last packet of a Round had no room for all updates.
func (p *Pacer) Full() bool { return p.updates.full }

// End is called after the last packet of r.
func (p *Pacer) End(r Round, recentRefutation bool) {
	if p.updates.full {
		p.updates.fresh = p.freshRounds(recentRefutation) // for the updates that had no room
	} else if r.HasUpdates && p.expectsUpdates(recentRefutation) {
		// Count this round as 25 % more against the rate limit, so that a steady flow of suspect
		// messages and refutations travels in fewer and fuller packets.
		p.updates.urgentBusyUntil = p.updates.urgentBusyUntil.Add(p.params.GossipInterval / 4)
	}
}

// Debt returns how long the rate limiter for gossiping updates needs to recover fully.
func (p *Pacer) Debt(now time.Time) time.Duration { return max(0, p.updates.busyUntil.Sub(now)) }

// TransmitLimit returns how often each update is sent.
func (p *Pacer) TransmitLimit() int { return transmit.Limit(p.params.RetransmitMult, p.table.Len()) }

// ManyHaveCrashed reports whether this node is spreading the news that many members, but fewer than
// half, have crashed. Gossip then skips suspect and dead members, so that enough packets reach the
// alive ones. A wrongly suspected member still learns of the suspicion from the pings that check
// it.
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
