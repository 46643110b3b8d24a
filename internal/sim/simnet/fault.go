package simnet

import "time"

// Crash ends the process at a node. Its wake-up, its streams and the packets that a pause
// has held back are lost. Later packets to the node are lost too, and streams to it are
// refused.
func (n *Network) Crash(node int) {
	nd := &n.nodes[node]
	nd.down, nd.paused = true, false
	nd.generation++
	nd.wake = never
	for _, slot := range nd.inbox {
		n.queue.release(slot)
	}
	for _, slot := range nd.outbox {
		n.queue.release(slot)
	}
	nd.inbox, nd.outbox = nd.inbox[:0], nd.outbox[:0]
}

// Restart starts a new process at a node, with the same clock. With the same address the
// new process receives the packets that are still under way to the old one; with a new
// address it does not.
func (n *Network) Restart(node int, newAddress bool) {
	nd := &n.nodes[node]
	nd.down = false
	nd.clock = n.now + nd.skew
	if newAddress {
		nd.address++
	}
}

// Port is what the host of a node does with new streams.
type Port uint8

const (
	Plain   Port = iota // accepts them while a process runs, and refuses them otherwise
	Silent              // does not answer: the host is down, or the accept queue is full
	Rejects             // a firewall refuses them, and drops all packets to the node
	Proxied             // a proxy accepts them, and closes them if no process runs
)

// SetPort changes what the host of a node does with new streams. Open streams go on.
func (n *Network) SetPort(node int, p Port) { n.nodes[node].port = p }

// Down reports whether no process runs at the node.
func (n *Network) Down(node int) bool { return n.nodes[node].down }

func (n *Network) Paused(node int) bool { return n.nodes[node].paused }

// Pause holds back the packets that the node sends and the packets that arrive for it, as
// if the process blocked in every send and receive. If timers is true, the node gets no
// Wake events either, as if the process were stopped.
func (n *Network) Pause(node int, timers bool) {
	nd := &n.nodes[node]
	if !nd.down {
		nd.paused, nd.timersStop = true, timers
	}
}

// SetBuffers sets how many packets can be queued to a paused node (inbox) and from it (outbox).
// Further packets are lost. For a program whose threads block in send, outbox is the number of its
// threads.
func (n *Network) SetBuffers(inbox, outbox int) { n.holds = [2]int{inbox, outbox} }

// Resume delivers and sends everything that Pause has held back, in order.
func (n *Network) Resume(node int) {
	nd := &n.nodes[node]
	if !nd.paused {
		return
	}
	nd.paused = false
	if nd.wake != never {
		nd.wake = max(nd.wake, n.now)
		n.queueWake(int32(node))
	}
	for _, slot := range nd.inbox {
		n.queue.push(n.now, slot)
	}
	nd.inbox = nd.inbox[:0]
	for _, slot := range nd.outbox {
		if n.queue.bodies[slot].kind == Stream {
			n.carry(slot)
		} else {
			n.transmit(slot)
		}
	}
	nd.outbox = nd.outbox[:0]
}

// Slow makes the node read every packet with delay d, in order. The zero Delay ends this.
func (n *Network) Slow(node int, d Delay) {
	nd := &n.nodes[node]
	nd.slow = d
	nd.slowing = d != Delay{}
}

// JumpClock moves the node's clock. A clock that is moved back stands still until it has caught up,
// because a monotonic clock never runs backwards.
func (n *Network) JumpClock(node int, by time.Duration) {
	nd := &n.nodes[node]
	n.Clock(node)
	nd.skew += int64(by)
	if nd.wake != never {
		nd.wake = max(nd.wake-int64(by), n.now)
		n.queueWake(int32(node))
	}
}
