package transmit

// ForwardQueues is the number of members to which a node passes on a flood of broadcasts.
// With 5 % loss, a member misses all copies of one broadcast in a thousand million.
const ForwardQueues = 7

// Ring is the lane that leads through all members. Each of its packets has a ping, so a Flooder learns which are lost.
const Ring = 0

// Backlog is what waits in a Delegate that has the method Backlog() Backlog, as package serf has. The type is internal,
// so that no program has that method by accident.
type Backlog struct {
	Empty        bool               // there are no broadcasts. No round asks the Delegate until it calls GossipSoon.
	ForwardBytes [ForwardQueues]int // the bytes in each lane of a Flooder
}

// Flooder is a Delegate that keeps a queue for each lane. TakeForwarded is GetBroadcasts for the oldest ones of a lane.
// seq is the number of the packet's ping, or 0. ForwardAcks gets the numbers that have an ack, among others.
type Flooder interface {
	TakeForwarded(forwardQueue int, seq uint32, overhead, room int) [][]byte
	ForwardAcks(seqs []uint32)
}
