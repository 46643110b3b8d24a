package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// ring is what the lane transmit.Ring has sent, and its member has not confirmed.
//
// Seven lanes outweigh the loss of single packets, but an outage takes all seven copies of an event. So one lane sends
// again what is lost. One is enough, because it leads through all members: if one member has an event and another
// lacks it, then some member has it whose next member lacks it. That one then passes it on in all its lanes.
//
// Each packet begins with a ping. A packet is lost if it has no ack when a later one has. There is always
// a later one, because Backlog asks for packets, even empty ones, as long as an event is not confirmed.
type ring struct {
	packets []ringPacket // the oldest first
	used    bool         // memberlist has taken a packet; it never does with a NodeSelection
}

type ringPacket struct {
	seq    uint32
	sent   time.Time
	events []*broadcast
}

const (
	// The ring holds ringFactor times as many events as other queues, because it must last for an outage and for the
	// time in which the lanes start again. By default that is 16,384, as many as a window remembers.
	ringFactor = 4

	// maxRingPackets is more than memberlist sends without an ack, unless a member stays silent.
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

// takeBack puts the events of the n oldest packets at the head of the lane.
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

// ForwardAcks handles the numbers of acks. It takes them together, because packets of one moment overtake each other.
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
