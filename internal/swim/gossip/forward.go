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

// forwardQueue carries a flood of broadcasts, which rounds have no room for, to one member. Each node has transmit.Lanes
// of them, to the members at fixed distances behind it in the order of ranks. So each member gets each broadcast from
// that many others. The distances never change, because a broadcast that is under way would miss members then.
//
// A lane sends one window of packets in each GossipInterval, and as many beyond the last ping that has its ack. Some
// packets begin with such a ping. Its ack widens the window. If that ack is lost, or half of ProbeTimeout later than the
// quickest, a link or the member may be full, and the window shrinks, down to 0. So a lane gives way before probes fail.
type forwardQueue struct {
	to       *table.Member
	window   int
	limiter  rate.Limiter
	sent     int // packets so far
	acked    int // of these
	pinged   int // sent, at the last ping
	pings    []forwardPing
	lastSent time.Time
	quickest time.Duration // round trip; half of ProbeTimeout at most
	timely   time.Time     // when an ack last came in time
}

// forgetPathAfter is how long acks must be late before a lane measures its round trip anew. Its window has shrunk by
// then, so the lane is not the cause: the path has become longer.
const forgetPathAfter = time.Minute

type forwardPing struct {
	seq  uint32
	sent int // lane.sent, with the packet of this ping
	at   time.Time
}

const (
	// ForwardTicks is how often in each GossipInterval the lanes send.
	ForwardTicks = 8

	// The largest window makes 120 packets a second by default. So a member gets up to 840 from its seven lanes.
	firstWindow, largestWindow = 6, 24

	// pingsInWindow is how many pings or acks in a row must be lost to stop a lane.
	pingsInWindow = 4

	// A lane that has sent nothing for silentTimeouts ProbeTimeouts begins anew.
	silentTimeouts = 4
)

// ForwardDistance returns the distance of lane i among that number of members. The first one is transmit.Ring. The
// others are spread, so that they differ in a small cluster, and lead to each of 100 members in 4 hops, and of 1,000 in 8.
func ForwardDistance(i, members int) int {
	return 1 + (members-1)*[transmit.ForwardQueues]int{0, 223, 392, 516, 670, 853, 988}[i]/1000
}

// ForwardPacket counts a packet of lane i, which leads to m, if one may be sent now. seq is the number of the ping with which it
// must begin, or 0. A packet that is not full waits half an interval for more broadcasts. A lane that has stopped tries
// one packet after silentTimeouts.
func (p *Pacer) ForwardPacket(now time.Time, i int, target *table.Member, rng *rand.Rand) (seq uint32, ok bool) {
	if p.forwardQueues == nil {
		p.forwardQueues = new([transmit.ForwardQueues]forwardQueue)
	}
	queue := &p.forwardQueues[i]
	bytes := &p.backlog.ForwardBytes[i]
	interval := p.params.GossipInterval
	idle := now.Sub(queue.lastSent)
	silent := idle >= silentTimeouts*p.params.ProbeTimeout
	switch {
	case queue.to != target:
		*queue = forwardQueue{to: target, window: firstWindow, quickest: p.params.ProbeTimeout / 2}
	case silent && queue.sent-queue.acked >= queue.window:
		*queue = forwardQueue{to: target, window: 1, quickest: queue.quickest, timely: queue.timely}
	case silent:
		*queue = forwardQueue{to: target, window: min(queue.window, firstWindow), quickest: queue.quickest, timely: queue.timely}
	case target.State() != swim.Alive:
		queue.window = min(queue.window, 1)
	}
	full := *bytes >= p.params.PacketRoom
	waitedEnough := *bytes > 0 && idle >= interval/2
	due := full || waitedEnough
	if !due || queue.sent-queue.acked >= queue.window || !queue.limiter.Take(now, interval/time.Duration(queue.window), interval/ForwardTicks) {
		return 0, false
	}
	*bytes -= p.params.PacketRoom
	queue.sent++
	queue.lastSent = now
	if i == transmit.Ring || queue.sent-queue.pinged >= queue.window/pingsInWindow {
		seq = rng.Uint32() | 1
		queue.pinged = queue.sent
		queue.pings = append(queue.pings, forwardPing{seq, queue.sent, now})
	}
	return seq, true
}

// TakeForwardAcks returns the numbers that ForwardAck has got since the last call, as many as the lanes can wait for.
func (p *Pacer) TakeForwardAcks() (seqs []uint32) {
	seqs, p.forwardAcks = p.forwardAcks, nil
	return seqs
}

// ForwardAck handles an ack that may be for the ping of a lane.
func (p *Pacer) ForwardAck(received time.Time, seq uint32) {
	p.forwardAcks = append(slices.Delete(p.forwardAcks, 0, max(0, len(p.forwardAcks)+1-transmit.ForwardQueues*largestWindow)), seq)
	for i := 0; p.forwardQueues != nil && i < len(p.forwardQueues); i++ {
		l := &p.forwardQueues[i]
		lost := slices.IndexFunc(l.pings, func(ping forwardPing) bool { return ping.seq == seq })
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
