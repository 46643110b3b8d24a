package simnet

import (
	"math"
	"math/rand/v2"
	"time"
)

// Shape says how a Delay varies above its minimum.
type Shape uint8

const (
	Uniform     Shape = iota // evenly between Min and Min+Spread
	Exponential              // Min plus an exponential of mean Spread
	LogNormal                // Min plus Spread times a log-normal of median 1 and sigma 1
)

// Delay is a distribution of durations. The zero value is no delay.
type Delay struct {
	Min, Spread time.Duration
	Shape       Shape
}

// maxDelay limits how far Exponential and LogNormal can go above the minimum.
const maxDelay = time.Minute

func (d Delay) draw(rng *rand.Rand) int64 {
	if d.Spread <= 0 {
		return int64(d.Min)
	}
	spread := float64(d.Spread)
	switch d.Shape {
	case Exponential:
		spread *= rng.ExpFloat64()
	case LogNormal:
		spread *= math.Exp(rng.NormFloat64())
	default:
		spread *= rng.Float64()
	}
	return int64(d.Min) + int64(min(spread, float64(maxDelay)))
}

// Link describes one direction between two nodes. Shares are between 0 and 1. The zero
// value is a perfect link without delay.
type Link struct {
	Latency Delay
	Loss    float64 // share of packets that are lost
	// NoPackets drops all packets but no streams, like a firewall that blocks UDP.
	NoPackets bool
	Duplicate float64       // share of packets that arrive twice, with separate delays
	Reorder   float64       // share of packets that take up to ReorderBy longer
	ReorderBy time.Duration // longest extra delay; 0: ten times the typical latency

	packetLoss float64 // additional loss that does not affect streams
}

func (l *Link) reorderBy() int64 {
	if l.ReorderBy > 0 {
		return int64(l.ReorderBy)
	}
	return 10 * int64(l.Latency.Min+l.Latency.Spread)
}

// SetLink replaces the link from one node to another; nil restores the
// network's default. The other direction stays as it is.
func (n *Network) SetLink(from, to int, l *Link) {
	if l == nil {
		delete(n.links, pair{int32(from), int32(to)})
		return
	}
	if n.links == nil {
		n.links = map[pair]Link{}
	}
	n.links[pair{int32(from), int32(to)}] = *l
}

// SetDefault replaces the link of all pairs for which SetLink has set no link.
func (n *Network) SetDefault(l Link) { n.link = l }

// Default returns the link of all pairs for which SetLink has set no link.
func (n *Network) Default() Link { return n.link }

type pair struct{ from, to int32 }

// NodeLoss is the share of its packets that one host loses, in addition to the loss of its links.
type NodeLoss struct {
	In, Out     float64
	OnlyPackets bool // streams lose nothing
}

// SetLoss makes the host of a node lose packets. The zero value ends that.
func (n *Network) SetLoss(node int, l NodeLoss) { n.nodes[node].loss = l }

func (n *Network) loses(share float64) bool { return share > 0 && n.rng.Float64() < share }

func (l *Link) addLoss(share float64, onlyPackets bool) {
	if onlyPackets {
		l.packetLoss += share * (1 - l.packetLoss)
	} else {
		l.Loss += share * (1 - l.Loss)
	}
}

func (n *Network) linkOf(from, to int32) Link {
	l := n.plainLink(from, to)
	sender := &n.nodes[from].loss
	receiver := &n.nodes[to].loss
	l.addLoss(sender.Out, sender.OnlyPackets)
	l.addLoss(receiver.In, receiver.OnlyPackets)
	return l
}

func (n *Network) plainLink(from, to int32) Link {
	if n.links != nil {
		if l, ok := n.links[pair{from, to}]; ok {
			return l
		}
	}
	l := n.link
	if n.zoneLatency > 0 && n.nodes[from].zone != n.nodes[to].zone {
		l.Latency.Min += n.zoneLatency
	}
	return l
}

// SetZone moves a node to a zone. Every node starts in zone 0.
func (n *Network) SetZone(node, zone int) { n.nodes[node].zone = int32(zone) }

// SetZoneLatency sets the latency that is added to the default link between different zones.
func (n *Network) SetZoneLatency(more time.Duration) { n.zoneLatency = more }

// countBytes adds size bytes to the Load of the sender.
func (n *Network) countBytes(from, to, size int) {
	nd := &n.nodes[from]
	nd.load.Bytes += uint64(size)
	if nd.zone != n.nodes[to].zone {
		nd.load.FarBytes += uint64(size)
	}
}

// Cut makes the network lose everything that one node sends to another. The other
// direction stays open. Packets that are already under way arrive.
func (n *Network) Cut(from, to int) {
	if n.cuts == nil {
		n.cuts = map[pair]struct{}{}
	}
	n.cuts[pair{int32(from), int32(to)}] = struct{}{}
}

// Mend undoes Cut.
func (n *Network) Mend(from, to int) { delete(n.cuts, pair{int32(from), int32(to)}) }

// Partition moves nodes to a group. Nothing passes between nodes of different groups.
// Every node starts in group 0.
func (n *Network) Partition(group int, nodes ...int) {
	for _, i := range nodes {
		n.nodes[i].group = int32(group)
	}
}

// Heal undoes all cuts and partitions.
func (n *Network) Heal() {
	clear(n.cuts)
	for i := range n.nodes {
		n.nodes[i].group = 0
	}
}

func (n *Network) severed(from, to int32) bool {
	if n.nodes[from].group != n.nodes[to].group {
		return true
	}
	if len(n.cuts) > 0 {
		_, cut := n.cuts[pair{from, to}]
		return cut
	}
	return false
}

// SetBandwidth limits how many bytes per second a node can send; 0 means no limit. A
// packet that would wait longer than backlog is lost.
func (n *Network) SetBandwidth(node int, bytesPerSecond float64, backlog time.Duration) {
	nd := &n.nodes[node]
	nd.bandwidth = bytesPerSecond
	nd.backlog = int64(backlog)
}

// serialize applies the node's bandwidth limit. It returns when a packet of size bytes that is sent
// now will have left the node. ok is false if the node's send queue is full.
func (n *Network) serialize(node int32, size int) (at int64, ok bool) {
	nd := &n.nodes[node]
	if nd.bandwidth <= 0 {
		return n.now, true
	}
	start := max(n.now, nd.sending)
	if start-n.now > nd.backlog {
		return 0, false
	}
	nd.sending = start + int64(float64(size)/nd.bandwidth*float64(time.Second))
	return nd.sending, true
}
