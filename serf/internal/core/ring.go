package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// ring holds the unacknowledged packets of the forwarding queue transmit.Ring.
//
// Seven forwarding queues make up for the loss of single packets, but an outage loses all seven
// copies of an event. So one queue, the ring, resends what was lost. One is enough, because it
// links all members in a circle: if some have an event and others lack it, then some member has it
// whose successor lacks it. The successor gets it, and passes it on in all its own queues.
//
// Each packet begins with a ping. A packet without an ack is lost once a later one has its ack.
// There is always a later one, because Backlog asks for packets, even empty ones, while an event is
// unacknowledged.
type ring struct {
	packets []ringPacket // the oldest first
	used    bool         // memberlist has taken a packet; never true with a NodeSelection
}

type ringPacket struct {
	seq    uint32
	sent   time.Time
	events []*broadcast
}

const (
	// The ring holds ringFactor times as many events as other queues, because it must last through
	// an outage and until the forwarding queues are up to speed again. By default that is 16,384
	// events, as many as a window remembers.
	ringFactor = 4

	// maxRingPackets bounds the unacknowledged packets. Memberlist reaches it only if a member
	// stays silent.
	maxRingPackets = 64
)

// oldest returns when the oldest packet with events was sent, if there is one.
func (r *ring) oldest() (sent time.Time, ok bool) {
	for _, p := range r.packets {
		if len(p.events) > 0 {
			return p.sent, true
		}
	}
	return sent, false
}

// sentInRing remembers a packet until its ack comes.
func (f *flood) sentInRing(p ringPacket) {
	f.takeBack(len(f.ring.packets) + 1 - maxRingPackets)
	f.ring.packets = append(f.ring.packets, p)
	f.ring.used = true
}

// takeBack puts the events of the n oldest packets back at the head of the ring's queue, to be sent
// again.
func (f *flood) takeBack(n int) {
	if n <= 0 {
		return
	}
	var lost []*broadcast
	for _, p := range f.ring.packets[:n] {
		lost = append(lost, p.events...)
	}
	for _, b := range lost {
		b.Value.carried--
		f.bytes[transmit.Ring] += len(b.Value.msg) + messageOverhead
	}
	f.forwardQueues[transmit.Ring] = slices.Insert(f.forwardQueues[transmit.Ring], 0, lost...)
	f.ring.packets = slices.Delete(f.ring.packets, 0, n)
}

// ForwardAcks handles the sequence numbers of received acks, and queues again the events of earlier
// packets that have no ack. It takes several acks at once, because packets that are sent together
// can overtake each other.
func (c *Core) ForwardAcks(seqs []uint32) {
	f := &c.gossip.flood
	last := -1
	for i, p := range f.ring.packets {
		if slices.Contains(seqs, p.seq) {
			f.ring.packets[i].events, last = nil, i
		}
	}
	f.takeBack(last + 1)
}
