package transmit

// ForwardQueues is the number of forwarding queues. In a flood of broadcasts, a node passes each
// broadcast on to this many fixed members, with one queue for each. With 5 % loss, a member misses
// all copies of only one broadcast in a billion.
const ForwardQueues = 7

// Ring is the index of the forwarding queue whose targets form a ring through all members. Each of
// its packets carries a ping, so that a Flooder learns which packets were lost.
const Ring = 0

// Backlog describes the broadcasts that wait in a Delegate, such as that of package serf. The
// Delegate returns it from a method named Backlog. The type is internal, so that no program has
// that method by accident.
type Backlog struct {
	// Empty is true if no broadcasts wait. Gossip rounds then skip the Delegate until it calls
	// GossipSoon.
	Empty bool
	// ForwardBytes has the bytes in each forwarding queue of a Flooder.
	ForwardBytes [ForwardQueues]int
}

// Flooder is a Delegate that keeps forwarding queues. TakeForwarded is like GetBroadcasts, and
// returns the oldest broadcasts of one queue. seq is the sequence number of the ping in that
// packet, or 0. ForwardAcks receives the sequence numbers of acknowledged pings, which may include
// other pings.
type Flooder interface {
	TakeForwarded(forwardQueue int, seq uint32, overhead, room int) [][]byte
	ForwardAcks(seqs []uint32)
}
