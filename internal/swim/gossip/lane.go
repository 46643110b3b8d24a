package gossip

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// lane carries a flood of broadcasts, which rounds have no room for, to one member. Each node has transmit.Lanes
// of them, to the members at fixed distances behind it in the order of ranks. So each member gets each broadcast from
// that many others. The distances never change, because a broadcast that is under way would miss members then.
//
// A lane sends one window of packets in each GossipInterval, and as many beyond the last ping that has its ack. Some
// packets begin with such a ping. Its ack widens the window. If that ack is lost, or half of ProbeTimeout later than the
// quickest, a link or the member may be full, and the window shrinks, down to 0. So a lane gives way before probes fail.
type lane struct {
	to       *table.Member
	window   int
	pace     rate.Limiter
	sent     int // packets so far
	acked    int // of these
	pinged   int // sent, at the last ping
	pings    []lanePing
	lastSent time.Time
	quickest time.Duration // round trip; half of ProbeTimeout at most
	timely   time.Time     // when an ack last came in time
}

// forgetPathAfter is how long acks must be late before a lane measures its round trip anew. Its window has shrunk by
// then, so the lane is not the cause: the path has become longer.
const forgetPathAfter = time.Minute

type lanePing struct {
	seq  uint32
	sent int // lane.sent, with the packet of this ping
	at   time.Time
}

const (
	// LaneTicks is how often in each GossipInterval the lanes send.
	LaneTicks = 8

	// The largest window makes 120 packets a second by default. So a member gets up to 840 from its seven lanes.
	firstWindow, largestWindow = 6, 24

	// pingsInWindow is how many pings or acks in a row must be lost to stop a lane.
	pingsInWindow = 4

	// A lane that has sent nothing for silentTimeouts ProbeTimeouts begins anew.
	silentTimeouts = 4
)

// LaneDistance returns the distance of lane i among that number of members. The first one is transmit.Ring. The
// others are spread, so that they differ in a small cluster, and lead to each of 100 members in 4 hops, and of 1,000 in 8.
func LaneDistance(i, members int) int {
	return 1 + (members-1)*[transmit.Lanes]int{0, 223, 392, 516, 670, 853, 988}[i]/1000
}

// LanePacket counts a packet of lane i, which leads to m, if one may be sent now. seq is the number of the ping with which it
// must begin, or 0. A packet that is not full waits half an interval for more broadcasts. A lane that has stopped tries
// one packet after silentTimeouts.
func (p *Pacer) LanePacket(now time.Time, i int, m *table.Member, rng *rand.Rand) (seq uint32, ok bool) {
	if p.lanes == nil {
		p.lanes = new([transmit.Lanes]lane)
	}
	l := &p.lanes[i]
	bytes := &p.backlog.Lanes[i]
	interval := p.params.GossipInterval
	pause := now.Sub(l.lastSent)
	silent := pause >= silentTimeouts*p.params.ProbeTimeout
	switch {
	case l.to != m:
		*l = lane{to: m, window: firstWindow, quickest: p.params.ProbeTimeout / 2}
	case silent && l.sent-l.acked >= l.window:
		*l = lane{to: m, window: 1, quickest: l.quickest, timely: l.timely}
	case silent:
		*l = lane{to: m, window: min(l.window, firstWindow), quickest: l.quickest, timely: l.timely}
	case m.State() != swim.Alive:
		l.window = min(l.window, 1)
	}
	full := *bytes >= p.params.PacketRoom
	waitedEnough := *bytes > 0 && pause >= interval/2
	due := full || waitedEnough
	if !due || l.sent-l.acked >= l.window || !l.pace.Take(now, interval/time.Duration(l.window), interval/LaneTicks) {
		return 0, false
	}
	*bytes -= p.params.PacketRoom
	l.sent++
	l.lastSent = now
	if i == transmit.Ring || l.sent-l.pinged >= l.window/pingsInWindow {
		seq = rng.Uint32() | 1
		l.pinged = l.sent
		l.pings = append(l.pings, lanePing{seq, l.sent, now})
	}
	return seq, true
}

// TakeLaneAcks returns the numbers that LaneAck has got since the last call, as many as the lanes can wait for.
func (p *Pacer) TakeLaneAcks() (seqs []uint32) {
	seqs, p.laneAcks = p.laneAcks, nil
	return seqs
}

// LaneAck handles an ack that may be for the ping of a lane.
func (p *Pacer) LaneAck(received time.Time, seq uint32) {
	p.laneAcks = append(slices.Delete(p.laneAcks, 0, max(0, len(p.laneAcks)+1-transmit.Lanes*largestWindow)), seq)
	for i := 0; p.lanes != nil && i < len(p.lanes); i++ {
		l := &p.lanes[i]
		lost := slices.IndexFunc(l.pings, func(ping lanePing) bool { return ping.seq == seq })
		if lost < 0 {
			continue
		}
		ping := l.pings[lost]
		if received.Sub(l.timely) >= forgetPathAfter {
			l.quickest = p.params.ProbeTimeout / 2
		}
		l.quickest = min(l.quickest, received.Sub(ping.at))
		isLate := received.Sub(ping.at) > l.quickest+p.params.ProbeTimeout/2
		if !isLate {
			l.timely = received
		}
		switch {
		case isLate:
			l.window /= 2
		case l.pings[0].at.Before(ping.at): // a ping of the same tick may just have been overtaken
			l.window = max(0, l.window-max(1, l.window*lost/(3+lost)))
		case l.window >= firstWindow || ping.sent%max(1, l.window) == 0: // a narrow window grows by one in an interval
			l.window = min(l.window+1, largestWindow)
		}
		l.acked = ping.sent
		l.pings = slices.Delete(l.pings, 0, lost+1)
	}
}
