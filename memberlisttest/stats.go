package memberlisttest

import (
	"fmt"
	"strings"
)

// Stats has the counts of a network, or of some of its links, since the network was made.
// Bytes are payload without headers.
type Stats struct {
	Sent           uint64 // packets written by nodes
	SentBytes      uint64
	Duplicated     uint64 // copies made by the network
	Delivered      uint64 // packets delivered to nodes, copies included
	DeliveredBytes uint64
	Dropped        Drops

	Dials       uint64 // streams that were attempted
	DialsFailed uint64 // attempts that were refused or timed out
	StreamBytes uint64 // bytes written to streams
}

// Drops has the numbers of packets that were not delivered, by reason.
type Drops struct {
	Loss      uint64 // Faults.Loss
	Cut       uint64 // Network.Cut or Network.Partition
	NoNode    uint64 // no node had the address when the packet was sent or arrived
	Inbox     uint64 // too many packets waited: the receiver was paused or did not read them
	Outbox    uint64 // too many packets waited: the sender was paused
	Paused    uint64 // Network.DropBacklog
	Bandwidth uint64 // the packet would have waited too long because of Faults.Bandwidth
	Sender    uint64 // the sender was shut down while it was paused
}

// Total returns the sum over all reasons.
func (d Drops) Total() uint64 {
	return d.Loss + d.Cut + d.NoNode + d.Inbox + d.Outbox + d.Paused + d.Bandwidth + d.Sender
}

// Pending returns the number of packets that are under way or wait at a paused node.
func (s Stats) Pending() uint64 {
	return s.Sent + s.Duplicated - s.Delivered - s.Dropped.Total()
}

// String returns one line with all counts that are not zero, for test logs.
func (s Stats) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "sent %d (%d bytes), delivered %d (%d bytes)", s.Sent, s.SentBytes, s.Delivered, s.DeliveredBytes)
	for _, c := range []struct {
		name  string
		count uint64
	}{
		{"duplicated", s.Duplicated}, {"pending", s.Pending()},
		{"lost", s.Dropped.Loss}, {"cut", s.Dropped.Cut}, {"to nobody", s.Dropped.NoNode}, {"inbox full", s.Dropped.Inbox},
		{"outbox full", s.Dropped.Outbox}, {"backlog dropped", s.Dropped.Paused},
		{"over bandwidth", s.Dropped.Bandwidth}, {"sender gone", s.Dropped.Sender},
		{"dials", s.Dials}, {"dials failed", s.DialsFailed}, {"stream bytes", s.StreamBytes},
	} {
		if c.count > 0 {
			fmt.Fprintf(&b, ", %s %d", c.name, c.count)
		}
	}
	return b.String()
}

func (s *Stats) add(o *Stats) {
	s.Sent += o.Sent
	s.SentBytes += o.SentBytes
	s.Duplicated += o.Duplicated
	s.Delivered += o.Delivered
	s.DeliveredBytes += o.DeliveredBytes
	s.Dropped.Loss += o.Dropped.Loss
	s.Dropped.Cut += o.Dropped.Cut
	s.Dropped.NoNode += o.Dropped.NoNode
	s.Dropped.Inbox += o.Dropped.Inbox
	s.Dropped.Outbox += o.Dropped.Outbox
	s.Dropped.Paused += o.Dropped.Paused
	s.Dropped.Bandwidth += o.Dropped.Bandwidth
	s.Dropped.Sender += o.Dropped.Sender
	s.Dials += o.Dials
	s.DialsFailed += o.DialsFailed
	s.StreamBytes += o.StreamBytes
}

// Stats returns the sum over all links.
func (n *Network) Stats() Stats {
	return n.sum(func(linkKey) bool { return true })
}

// StatsFrom returns the sum over the links from a node to all others.
func (n *Network) StatsFrom(name string) Stats {
	return n.sum(func(k linkKey) bool { return k.from == name })
}

// StatsTo returns the sum over the links from all others to a node.
func (n *Network) StatsTo(name string) Stats {
	return n.sum(func(k linkKey) bool { return k.to == name })
}

// LinkStats returns the counts of the link from one node to another. Packets to an
// address that no node has ever had count for the link to the name "".
func (n *Network) LinkStats(from, to string) Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.links[linkKey{from, to}]; l != nil {
		return l.stats
	}
	return Stats{}
}

func (n *Network) sum(include func(linkKey) bool) Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	var sum Stats
	for key, l := range n.links {
		if include(key) {
			sum.add(&l.stats)
		}
	}
	return sum
}
