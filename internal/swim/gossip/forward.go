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

// forwardQueue is the flow control for forwarding broadcasts to one member, when there are too many
// for normal gossip. Each node has transmit.ForwardQueues such queues. Their targets are at fixed
// distances after it, with the members ordered by name hash. So each member gets each broadcast
// from that many others. The distances never change, because a broadcast that is under way would
// then miss members.
//
// As in TCP, a window limits the unacknowledged packets. It also limits the packets per
// GossipInterval. Some packets begin with a ping, whose ack acknowledges the earlier packets and
// widens the window. A lost or late ack suggests an overload, and shrinks the window, down to 0.
// Late means half of ProbeTimeout slower than the quickest ack. So forwarding slows down before
// probes fail.
type forwardQueue struct {
	to       *table.Member
	window   int
	limiter  rate.Limiter
	sent     int // packets sent so far
	acked    int // how many of them are acknowledged
	pinged   int // the value of sent at the last ping
	pings    []forwardPing
	lastSent time.Time
	quickest time.Duration // the shortest round trip; half of ProbeTimeout at most
	timely   time.Time     // when an ack last came in time
}

// If acks have been late for forgetPathAfter, the shortest round-trip time is measured again.
// Forwarding has slowed down by then, so it cannot be the cause: the network path has become
// longer.
const forgetPathAfter = time.Minute

type forwardPing struct {
	seq  uint32
	sent int // forwardQueue.sent, including the packet of this ping
	at   time.Time
}

const (
	// ForwardTicks is how many times per GossipInterval this node may forward waiting broadcasts.
	ForwardTicks = 8

	// The initial and the highest limit on the packets forwarded to one member per GossipInterval.
	// By default the highest is 120 packets a second. Seven nodes forward to each member, so it
	// gets up to 840.
	firstWindow, largestWindow = 6, 24

	// To learn whether forwarded packets arrive, some carry a ping: pingsInWindow among as many
	// packets as may be unacknowledged at a time. If none of these pings is acked, forwarding to
	// that member stops.
	pingsInWindow = 4

	// After silentTimeouts times ProbeTimeout without a packet to a member, forwarding to it
	// restarts at a low rate.
	silentTimeouts = 4
)

// ForwardDistance selects the member to which queue i forwards broadcasts. It returns how many
// positions that member is after this node, with the members ordered by name hash. Queue 0,
// transmit.Ring, leads to the next member. The other distances are chosen to differ even in a small
// cluster. They reach 100 members in 4 hops, and 1,000 in 8.
func ForwardDistance(i, members int) int {
	return 1 + (members-1)*[transmit.ForwardQueues]int{0, 223, 392, 516, 670, 853, 988}[i]/1000
}

// ForwardPacket reports whether flow control lets queue i forward a packet of broadcasts to target
// now, and counts that packet. If seq is not 0, the packet must begin with a ping of that sequence
// number.
//
// A packet that is not full waits half a GossipInterval for more broadcasts. If missing acks have
// blocked the queue, it tries one packet after silentTimeouts times ProbeTimeout.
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

// TakeForwardAcks returns the sequence numbers that ForwardAck has received since the last call.
// Only as many are kept as the queues can have pings in flight.
func (p *Pacer) TakeForwardAcks() (seqs []uint32) {
	seqs, p.forwardAcks = p.forwardAcks, nil
	return seqs
}

// ForwardAck handles an ack that may answer a ping sent with forwarded broadcasts. A timely ack
// raises the rate of forwarding to that member; a late or skipped one lowers it.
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
		// An earlier ping has no ack, so slow down. Pings sent at the same instant as this one do
		// not count, because they may only be reordered.
		case l.pings[0].at.Before(ping.at):
			l.window = max(0, l.window-max(1, l.window*lost/(3+lost)))
		// Allow one more packet in flight with each ack. Below firstWindow, do so only once per
		// interval.
		case l.window >= firstWindow || ping.sent%max(1, l.window) == 0:
			l.window = min(l.window+1, largestWindow)
		}
		l.acked = ping.sent
		l.pings = slices.Delete(l.pings, 0, lost+1)
	}
}
