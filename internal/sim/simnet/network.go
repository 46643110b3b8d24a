// Package simnet simulates a network with a virtual clock, in which links and nodes fail
// on command. Everything that happens depends only on the seed and on the calls made, so
// a run can be repeated exactly.
//
// The caller, called the driver, gets an event from Next, lets the node of this event
// act, and passes the packets of the node to Send. The network knows nodes only by
// number. Times are durations since the start of the simulation. Only one goroutine at a
// time may use a Network.
package simnet

import (
	"math"
	"math/rand/v2"
	"time"
)

// Kind says what an Event is.
type Kind uint8

const (
	Wake         Kind = iota + 1 // the time given to WakeAt has come
	Packet                       // a packet has arrived
	Stream                       // a message of a stream has arrived
	StreamFailed                 // a stream that Node opened was refused, reset or too slow
	Closed                       // Close has ended the other end of an idle stream
	Mark                         // the time given to At has come; Node is -1
)

// Event is one thing that happens to one node.
type Event struct {
	Kind    Kind
	Node    int
	From    int    // Packet and Stream: the sender
	ID      uint64 // the id given to Open, Close or At
	Refused bool   // StreamFailed: the host or its firewall refused the connection
	Payload []byte // Packet: valid until the next call of Next
}

// Stats counts events and what happened to packets.
type Stats struct {
	Events    uint64 // events delivered by Next
	Sent      uint64
	Delivered uint64
	Lost      uint64 // dropped by links, cuts and partitions
	Overflow  uint64 // dropped by full queues: limited bandwidth, paused nodes
	Nobody    uint64 // dropped because no process listened at the address
}

// Load is what a node has sent.
type Load struct {
	Packets, Bytes uint64
	StreamBytes    uint64 // the part of Bytes that went on streams
	FarBytes       uint64 // the part of Bytes that went to another zone (SetZone)
}

const never = math.MaxInt64

// maxHeld is how many packets can wait in each direction at a paused node, unless
// SetBuffers changes it. It is about what kernels buffer for one socket.
const maxHeld = 4096

type node struct {
	down, paused, timersStop bool
	limited                  bool // the node runs on the shared CPU

	port       Port
	address    uint32 // increased by Restart with a new address
	generation uint32 // increased by Crash
	group      int32
	zone       int32
	loss       NodeLoss

	wake       int64 // when to wake the node
	wakeQueued int64 // the earliest wake-up in the heap; others are stale
	skew       int64 // the node's clock minus the true time
	clock      int64 // the latest time that the node's clock has shown

	inbox, outbox []int32 // slots of the events held back while paused, in order

	slow     Delay // the node reads packets with this delay
	slowing  bool
	lastRead int64

	bandwidth float64
	backlog   int64
	sending   int64 // when the last queued packet will have been sent

	load Load
}

// Network connects the nodes of a simulation.
type Network struct {
	now   int64
	rng   *rand.Rand
	queue queue
	nodes []node
	link  Link
	links map[pair]Link
	cuts  map[pair]struct{}
	open  map[uint64]streamEnd
	holds [2]int // limits of a paused node's inbox and outbox
	last  int32  // slot whose payload the driver may still read, or -1
	stats Stats

	zoneLatency time.Duration // extra latency between zones
	cpu         sharedCPU
}

// New returns a network with this number of running nodes. All pairs of nodes have the
// same link until SetLink changes it.
func New(seed uint64, nodes int, link Link) *Network {
	n := &Network{
		rng:  NewRand(seed, 0x5157494d),
		link: link, open: map[uint64]streamEnd{}, last: -1, holds: [2]int{maxHeld, maxHeld},
	}
	for range nodes {
		n.AddNode()
	}
	return n
}

// NewRand returns a random generator. Different purposes get independent generators from
// the same seed. The seed is scrambled first (with SplitMix64's finalizer), because seeds
// are usually small neighbouring numbers, from which PCG would make similar sequences.
func NewRand(seed, purpose uint64) *rand.Rand {
	scramble := func(x uint64) uint64 {
		x += 0x9E3779B97F4A7C15
		x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
		x = (x ^ x>>27) * 0x94D049BB133111EB
		return x ^ x>>31
	}
	return rand.New(rand.NewPCG(scramble(seed), scramble(scramble(seed)^purpose)))
}

// AddNode adds a running node and returns its number.
func (n *Network) AddNode() int {
	n.nodes = append(n.nodes, node{wake: never, wakeQueued: never})
	return len(n.nodes) - 1
}

func (n *Network) Len() int { return len(n.nodes) }

// Now returns the true time, from which a node's own Clock may differ.
func (n *Network) Now() time.Duration { return time.Duration(n.now) }

func (n *Network) Stats() Stats { return n.stats }

// Load returns what the node has sent since it was added.
func (n *Network) Load(node int) Load { return n.nodes[node].load }

// Clock returns the time that the node's own clock shows.
func (n *Network) Clock(node int) time.Duration {
	nd := &n.nodes[node]
	nd.clock = max(nd.clock, n.now+nd.skew)
	return time.Duration(nd.clock)
}

// Send sends a packet with a copy of payload. The link may lose, delay, duplicate or
// reorder packets.
func (n *Network) Send(from, to int, payload []byte) {
	nd := &n.nodes[from]
	if nd.down {
		return
	}
	n.stats.Sent++
	nd.load.Packets++
	n.countBytes(from, to, len(payload))
	n.charge(from, Packet, len(payload))
	if nd.paused && len(nd.outbox) >= n.holds[1] {
		n.stats.Overflow++
		return
	}
	slot, ok := n.queue.take()
	if !ok {
		n.stats.Overflow++
		return
	}
	b := &n.queue.bodies[slot]
	b.kind = Packet
	b.node = int32(to)
	b.from = int32(from)
	b.address = n.nodes[to].address
	b.payload = append(b.payload, payload...)
	if nd.paused {
		nd.outbox = append(nd.outbox, slot)
		return
	}
	n.transmit(slot)
}

// transmit decides whether and when a packet arrives.
func (n *Network) transmit(slot int32) {
	b := &n.queue.bodies[slot]
	left, ok := n.serialize(b.from, len(b.payload))
	if !ok {
		n.stats.Overflow++
		n.queue.release(slot)
		return
	}
	link := n.linkOf(b.from, b.node)
	blocked := n.severed(b.from, b.node) || link.NoPackets
	if blocked || n.loses(link.Loss) || n.loses(link.packetLoss) {
		n.stats.Lost++
		n.queue.release(slot)
		return
	}
	if link.Duplicate > 0 && n.rng.Float64() < link.Duplicate {
		if twin, ok := n.queue.take(); ok {
			b = &n.queue.bodies[slot] // take may have moved the bodies
			t := &n.queue.bodies[twin]
			payload := append(t.payload, b.payload...)
			*t = *b
			t.payload = payload
			n.queue.push(left+n.delay(&link), twin)
		}
	}
	n.queue.push(left+n.delay(&link), slot)
}

func (n *Network) delay(l *Link) int64 {
	d := l.Latency.draw(n.rng)
	if l.Reorder > 0 && n.rng.Float64() < l.Reorder {
		d += int64(n.rng.Float64() * float64(l.reorderBy()))
	}
	return d
}

// WakeAt schedules a Wake event for the moment when the node's own clock shows local, or
// for now if that has passed. It replaces the wake-up that the node had before.
func (n *Network) WakeAt(node int, local time.Duration) {
	nd := &n.nodes[node]
	if nd.down {
		return
	}
	nd.wake = max(int64(local)-nd.skew, n.now)
	n.queueWake(int32(node))
}

// NoWake cancels the node's wake-up.
func (n *Network) NoWake(node int) { n.nodes[node].wake = never }

// queueWake makes sure that the heap has a wake-up for the node that is early enough. If
// that wake-up is too early, arriveWake queues another. So it costs nothing to postpone a
// wake-up, which nodes do with almost every packet.
func (n *Network) queueWake(node int32) {
	nd := &n.nodes[node]
	if nd.wake >= nd.wakeQueued {
		return
	}
	slot, ok := n.queue.take()
	if !ok {
		return
	}
	b := &n.queue.bodies[slot]
	b.kind = Wake
	b.node = node
	b.deadline = nd.wake
	nd.wakeQueued = nd.wake
	n.queue.push(nd.wake, slot)
}

// At schedules a Mark event with this id for time t, or for now if t has passed.
func (n *Network) At(t time.Duration, id uint64) {
	if slot, ok := n.queue.take(); ok {
		b := &n.queue.bodies[slot]
		b.kind = Mark
		b.node = -1
		b.id = id
		n.queue.push(max(int64(t), n.now), slot)
	}
}

// Next moves the clock to the next event and returns this event. It returns false when
// there are no more events.
func (n *Network) Next() (Event, bool) {
	if n.last >= 0 {
		n.queue.release(n.last)
		n.last = -1
	}
	for slot, ok := n.nextSlot(); ok; slot, ok = n.nextSlot() {
		happens, keep := n.arrive(slot)
		if happens {
			n.last = slot
			n.stats.Events++
			b := &n.queue.bodies[slot]
			n.charge(int(b.node), b.kind, len(b.payload)+int(b.size))
			return Event{Kind: b.kind, Node: int(b.node), From: int(b.from), ID: b.id, Refused: b.refused, Payload: b.payload}, true
		}
		if !keep {
			n.queue.release(slot)
		}
	}
	return Event{}, false
}

// arrive reports whether the event in the slot happens now. If not, keep says whether the
// slot is still in use because the event happens later.
func (n *Network) arrive(slot int32) (happens, keep bool) {
	b := &n.queue.bodies[slot]
	switch b.kind {
	case Mark:
		return true, false
	case Wake:
		return n.arriveWake(b.node, b.deadline), false
	case StreamFailed:
		return n.arriveFailure(slot)
	}
	nd := &n.nodes[b.node]
	nobodyReads := nd.down || nd.address != b.address || nd.port == Rejects
	if b.kind == Packet && nobodyReads {
		n.stats.Nobody++
		return false, false
	}
	if b.kind == Stream && !n.listening(b) {
		return false, false
	}
	if nd.paused {
		if len(nd.inbox) >= n.holds[0] {
			n.stats.Overflow++
			return false, false
		}
		nd.inbox = append(nd.inbox, slot)
		return false, true
	}
	if nd.slowing && !b.late {
		b.late = true
		nd.lastRead = max(nd.lastRead, n.now+nd.slow.draw(n.rng))
		n.queue.push(nd.lastRead, slot)
		return false, true
	}
	if b.kind == Packet {
		n.stats.Delivered++
	}
	return true, false
}

func (n *Network) arriveWake(i int32, due int64) bool {
	nd := &n.nodes[i]
	if due != nd.wakeQueued {
		return false // an earlier wake-up has replaced this one
	}
	nd.wakeQueued = never
	frozen := nd.paused && nd.timersStop
	if nd.down || frozen {
		return false
	}
	if nd.wake > n.now {
		n.queueWake(i)
		return false
	}
	nd.wake = never
	return true
}
