package simnet

import "time"

// Nodes on one host may share a limited CPU. Their events then wait in one queue, in the order of
// their arrival. Each event that is handled, and each message that is sent, keeps the CPU busy for
// its cost divided by the number of cores.

// The CPU time that each event costs on one core. The values are fitted to 120 real members in one
// Linux process. Those use 4 % of a core when idle, and send 1,000 packets a second when overloaded
// under a limit of 5 %.
const (
	wakeCost   = 20 * time.Microsecond
	packetCost = 18 * time.Microsecond // to send a packet, and again to receive it
	streamCost = 50 * time.Microsecond // to send or receive a request, response or end of a stream
	byteCost   = 10 * time.Nanosecond  // extra for each byte that is sent or received
	idleCost   = 80 * time.Microsecond // extra if the CPU was idle: a thread must wake up
)

// sharedCPU is the one CPU that nodes can share.
type sharedCPU struct {
	cores   float64 // how many cores it has, usually a fraction of one
	free    int64   // when it can begin the next event
	waiting []int32 // indexes in queue.bodies of the waiting events, in order
	work    time.Duration
}

// LimitCPU makes these nodes share a number of cores, usually a small fraction of one. It replaces
// the previous limit. Other nodes need no CPU time, and no node does if cores is 0.
func (n *Network) LimitCPU(cores float64, nodes ...int) {
	n.cpu.cores, n.cpu.free = cores, n.now
	for i := range n.nodes {
		n.nodes[i].limited = false
	}
	for _, i := range nodes {
		n.nodes[i].limited = cores > 0
	}
}

// Work returns how much time of one core the nodes under a limit have used so far.
func (n *Network) Work() time.Duration { return n.cpu.work }

// Waiting returns how many events wait for the CPU.
func (n *Network) Waiting() int { return len(n.cpu.waiting) }

// charge keeps the CPU busy for the time that a node needs to handle or send an event of this kind
// and size.
func (n *Network) charge(node int, kind Kind, size int) {
	if kind == Mark || !n.nodes[node].limited {
		return
	}
	p := &n.cpu
	cost := streamCost
	switch kind {
	case Wake:
		cost = wakeCost
	case Packet:
		cost = packetCost
	}
	cost += time.Duration(size) * byteCost
	if p.free < n.now {
		p.free = n.now
		cost += idleCost
	}
	p.work += cost
	p.free += int64(float64(cost) / p.cores)
}

// nextSlot moves the clock to the next event that need not wait for the CPU any longer, and returns
// its slot.
func (n *Network) nextSlot() (slot int32, ok bool) {
	p := &n.cpu
	for {
		if len(p.waiting) > 0 && (len(n.queue.heap) == 0 || p.free <= n.queue.heap[0].at) {
			slot, p.waiting = p.waiting[0], p.waiting[1:]
			n.now = max(n.now, p.free)
			return slot, true
		}
		if len(n.queue.heap) == 0 {
			return 0, false
		}
		k := n.queue.pop()
		n.now = k.at
		slot = k.slot()
		if p.cores == 0 {
			return slot, true
		}
		if b := &n.queue.bodies[slot]; b.kind == Mark || !n.nodes[b.node].limited {
			return slot, true
		}
		p.waiting = append(p.waiting, slot)
	}
}
