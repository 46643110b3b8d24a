package simnet

import "time"

// Nodes on one host may share a processor with a limit. Their events then wait in one queue, in the
// order of their arrival. Each event that happens, and each message that is sent, keeps the processor
// busy for its cost, divided by the limit.

// The costs, in time of one core. They fit 120 members in one Linux process, which take 4 % of a
// core when idle, and send 1,000 packets a second on 5 % when overloaded.
const (
	wakeCost   = 20 * time.Microsecond
	packetCost = 18 * time.Microsecond // for the sender, and again for the receiver
	streamCost = 50 * time.Microsecond // the same for a request, a response or the end of a stream
	byteCost   = 10 * time.Nanosecond  // the same for each byte
	idleCost   = 80 * time.Microsecond // in addition if the processor was idle, because a thread must wake up
)

// sharedCPU is the one processor that nodes can share.
type sharedCPU struct {
	cores   float64 // the limit
	free    int64   // when it can begin the next event
	waiting []int32 // slots, in order
	work    time.Duration
}

// LimitCPU lets these nodes share a number of cores, usually a small part of one. The call replaces the
// last one. Other nodes compute in no time, and so do all if cores is 0.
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

// Waiting returns how many events wait for the processor.
func (n *Network) Waiting() int { return len(n.cpu.waiting) }

// charge keeps the processor busy because a node handles an event of this kind, or sends its message.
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

// nextSlot moves the clock to the next event that need not wait any longer, and returns its slot.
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
