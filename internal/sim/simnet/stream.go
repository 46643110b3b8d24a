package simnet

import "time"

// A stream is a request and a response between two nodes. It is reliable as long as both
// processes run and the link is open; lost packets only delay it. By the deadline at the
// latest, the opener gets a Stream or StreamFailed event.
//
//	opener          listener
//	  │ SYN ─────────► │
//	  │ ◄───── SYN,ACK │         losing one of these costs 1 s, then 2 s, 4 s, ...
//	  │ request ─────► │ Stream  losing one of these costs 0.2 s, then 0.4 s, ...
//	  │ ◄───── Respond │
//	  Stream, or StreamFailed
const (
	handshakeTimeout  = int64(time.Second)            // RFC 6298, section 2.1
	retransmitTimeout = int64(200 * time.Millisecond) // TCP's common minimum
	segmentSize       = 1400                          // bytes
	maxRetransmits    = 12                            // a 13th would be after any deadline
	windowSize        = 10                            // segments sent at once
)

type streamEnd struct {
	opener, listener int32
	openerGeneration uint32
	deadline         int64
}

// Open opens a stream and sends a request of size bytes. The id must be new. When the
// request arrives, the listener gets a Stream event with this id. The opener gets a
// Stream event when the response arrives, or StreamFailed at the deadline or earlier.
func (n *Network) Open(from, to int, id uint64, size int, deadline time.Duration) {
	nd := &n.nodes[from]
	if nd.down {
		return
	}
	end := streamEnd{opener: int32(from), listener: int32(to), openerGeneration: nd.generation, deadline: max(int64(deadline), n.now)}
	n.open[id] = end
	n.fail(id, end.deadline, false)
	n.message(from, to, id, size, true, end.deadline)
}

// Respond answers the request of a stream with size bytes. node is the listener, which gets no
// further event for this stream.
func (n *Network) Respond(node int, id uint64, size int) {
	if end, ok := n.open[id]; ok && !n.nodes[node].down {
		n.message(node, int(end.opener), id, size, false, end.deadline)
	}
}

// Abort ends a stream without a response. The opener gets StreamFailed one latency later.
func (n *Network) Abort(node int, id uint64) {
	if end, ok := n.open[id]; ok {
		link := n.linkOf(end.listener, end.opener)
		n.fail(id, n.now+link.Latency.draw(n.rng), false)
	}
}

// Close closes or resets an idle stream at the node from. The other end, to, gets a Closed event
// with this id. Close returns false if that event cannot reach it.
func (n *Network) Close(from, to int, id uint64) bool {
	link := n.linkOf(int32(from), int32(to))
	lost := n.retransmits(1, retransmitTimeout, link.Loss)
	if n.severed(int32(from), int32(to)) || lost > int64(time.Minute) {
		return false
	}
	slot, ok := n.queue.take()
	if ok {
		b := &n.queue.bodies[slot]
		b.kind = Closed
		b.node = int32(to)
		b.from = int32(from)
		b.id = id
		n.queue.push(n.now+lost+link.Latency.draw(n.rng), slot)
	}
	return ok
}

// message sends the request or the response of a stream. The network knows only its size;
// the driver keeps the contents.
func (n *Network) message(from, to int, id uint64, size int, opens bool, deadline int64) {
	slot, ok := n.queue.take()
	if !ok {
		return
	}
	nd := &n.nodes[from]
	b := &n.queue.bodies[slot]
	b.kind = Stream
	b.node = int32(to)
	b.from = int32(from)
	b.id = id
	b.generation = n.nodes[to].generation
	b.size = int32(size)
	b.opens = opens
	b.deadline = deadline
	n.countBytes(from, to, size)
	n.charge(from, Stream, size)
	nd.load.StreamBytes += uint64(size)
	if nd.paused {
		if len(nd.outbox) >= n.holds[1] {
			n.queue.release(slot)
			return
		}
		nd.outbox = append(nd.outbox, slot)
		return
	}
	n.carry(slot)
}

// carry schedules the arrival of a stream's message, with the delays of the handshake and of
// retransmissions. It drops a message that would arrive after the deadline.
func (n *Network) carry(slot int32) {
	b := &n.queue.bodies[slot]
	size := int(b.size)
	there := n.linkOf(b.from, b.node)
	back := n.linkOf(b.node, b.from)
	at, ok := n.serialize(b.from, size)
	if !ok || n.severed(b.from, b.node) || n.severed(b.node, b.from) {
		n.queue.release(slot) // the opener gets StreamFailed at the deadline
		return
	}
	if b.opens {
		at += n.retransmits(1, handshakeTimeout, there.Loss) + there.Latency.draw(n.rng)
		at += n.retransmits(1, handshakeTimeout, back.Loss) + back.Latency.draw(n.rng)
		nd := &n.nodes[b.node]
		nobodyListens := nd.port == Plain && nd.down
		refused := nd.port == Rejects || nobodyListens
		if refused || nd.port == Silent {
			id := b.id
			n.queue.release(slot)
			if refused {
				n.fail(id, at, true)
			}
			return
		}
	}
	segments := min(1+size/segmentSize, windowSize)
	at += n.retransmits(segments, retransmitTimeout, there.Loss) + there.Latency.draw(n.rng)
	if at > b.deadline {
		n.queue.release(slot)
		return
	}
	n.queue.push(at, slot)
}

// retransmits returns the delay that retransmissions add until all packets have arrived. The first
// retransmission comes after timeout, the next after twice as long, and so on.
func (n *Network) retransmits(packets int, timeout int64, loss float64) (lost int64) {
	if loss <= 0 {
		return 0
	}
	for range maxRetransmits {
		missing := 0
		for range packets {
			if n.rng.Float64() < loss {
				missing++
			}
		}
		packets = missing
		if missing == 0 {
			return lost
		}
		lost += timeout
		timeout *= 2
	}
	return never / 4 // later than any deadline
}

// listening reports whether the process for which a stream's message is meant still waits for it.
func (n *Network) listening(b *body) bool {
	end, ok := n.open[b.id]
	if !ok && !b.opens {
		return false
	}
	nd := &n.nodes[b.node]
	if b.opens {
		if nd.down || nd.generation != b.generation {
			if ok && nd.port != Silent {
				link := n.linkOf(b.node, b.from)
				n.fail(b.id, n.now+link.Latency.draw(n.rng), false) // accepted, and then reset
			}
			return false
		}
		return true
	}
	if nd.down || nd.generation != end.openerGeneration {
		delete(n.open, b.id)
		return false
	}
	if !nd.paused && (!nd.slowing || b.late) {
		delete(n.open, b.id)
	}
	return true
}

// fail schedules a StreamFailed event. The event does not happen if the response arrives first.
func (n *Network) fail(id uint64, at int64, refused bool) {
	if slot, ok := n.queue.take(); ok {
		end := n.open[id]
		b := &n.queue.bodies[slot]
		b.kind = StreamFailed
		b.node = end.opener
		b.from = end.listener
		b.id = id
		b.refused = refused
		n.queue.push(at, slot)
	}
}

// arriveFailure is arrive for StreamFailed. A stopped process gets the event when it runs again.
func (n *Network) arriveFailure(slot int32) (happens, keep bool) {
	b := &n.queue.bodies[slot]
	end, ok := n.open[b.id]
	if !ok {
		return false, false
	}
	nd := &n.nodes[end.opener]
	if nd.down || nd.generation != end.openerGeneration {
		delete(n.open, b.id)
		return false, false
	}
	if nd.paused && nd.timersStop {
		nd.inbox = append(nd.inbox, slot)
		return false, true
	}
	delete(n.open, b.id)
	return true, false
}
