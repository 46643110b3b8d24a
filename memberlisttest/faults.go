package memberlisttest

import (
	"slices"
	"time"
)

// Faults are the properties of a link, which is one direction between two nodes. The zero
// value delivers everything at once. A value out of range counts as the nearest valid
// one.
type Faults struct {
	// Latency is how long packets and the bytes of streams take. Dialing a stream takes
	// the latency of both directions.
	Latency time.Duration

	// Jitter is the longest random delay that is added to Latency; all delays from 0 to
	// Jitter are equally likely. Packets can overtake each other because of it, the bytes
	// of a stream cannot.
	Jitter time.Duration

	// Loss is the chance, from 0 to 1, that a packet is lost. It spares streams. So
	// Loss 1 in both directions is like a firewall that blocks UDP and lets TCP through.
	Loss float64

	// Duplicate is the chance, from 0 to 1, that a packet arrives twice. The copy has its
	// own delay.
	Duplicate float64

	// Reorder is the chance, from 0 to 1, that a packet takes up to ReorderBy longer, so
	// that later packets can overtake it.
	Reorder float64

	// ReorderBy is the longest delay that Reorder adds. Zero means 10 ms.
	ReorderBy time.Duration

	// Bandwidth is the number of bytes per second that packets and streams can use
	// together. Zero means no limit. Packets and bytes of streams wait until there is
	// bandwidth for them; a packet that would wait more than two seconds is dropped.
	Bandwidth int

	// BlockStreams stops streams in the same way as [Network.Cut], but packets pass.
	BlockStreams bool

	// StreamLoss is the chance, from 0 to 1, that a segment of a stream is lost. As with TCP,
	// the segment is sent again: after 1 s in a dial, otherwise after 200 ms, and after twice
	// as long each further time. So dials are slow or time out, and streams stall, but no byte
	// is missing. Stalled bytes are sent again at once when StreamLoss changes. 1 is the same
	// as BlockStreams. For a bad cable, set Loss and StreamLoss to the same value.
	StreamLoss float64
}

const defaultReorderBy = 10 * time.Millisecond

func (f Faults) valid() Faults {
	f.Latency = max(f.Latency, 0)
	f.Jitter = max(f.Jitter, 0)
	f.Loss = chance(f.Loss)
	f.StreamLoss = chance(f.StreamLoss)
	f.BlockStreams = f.BlockStreams || f.StreamLoss == 1
	f.Duplicate = chance(f.Duplicate)
	f.Reorder = chance(f.Reorder)
	if f.ReorderBy <= 0 {
		f.ReorderBy = defaultReorderBy
	}
	f.Bandwidth = max(f.Bandwidth, 0)
	return f
}

// chance clamps p to the range from 0 to 1, and returns 0 for NaN.
func chance(p float64) float64 {
	if !(p > 0) {
		return 0
	}
	return min(p, 1)
}

// topology holds all faults, cuts, partitions and pauses that the test has set. Network.mu guards
// it.
type topology struct {
	faults Faults
	byLink map[linkKey]Faults
	cuts   map[linkKey]struct{}
	groups map[string]int // partition group by node name; absent names are in group 0
	paused map[string]struct{}
}

// cut reports whether a Cut or Partition separates the nodes in this direction.
func (t *topology) cut(from, to string) bool {
	if len(t.cuts) > 0 {
		for _, k := range patterns(from, to) {
			if _, ok := t.cuts[k]; ok {
				return true
			}
		}
	}
	betweenNodes := from != outsider && to != outsider
	return t.groups != nil && betweenNodes && t.groups[from] != t.groups[to]
}

// streamBlocked reports whether no bytes of streams can pass in this direction.
func (t *topology) streamBlocked(from, to string) bool {
	paused := t.isPaused(from) || t.isPaused(to)
	return paused || t.cut(from, to) || t.on(from, to).BlockStreams
}

func (t *topology) isPaused(name string) bool {
	_, ok := t.paused[name]
	return ok
}

// on returns the faults of a link.
func (t *topology) on(from, to string) Faults {
	if len(t.byLink) > 0 {
		for _, k := range patterns(from, to) {
			if f, ok := t.byLink[k]; ok {
				return f
			}
		}
	}
	return t.faults
}

// patterns returns the four keys that match a link, with and without the wildcard Any. The most
// specific comes first.
func patterns(from, to string) [4]linkKey {
	return [4]linkKey{{from, to}, {from, Any}, {Any, to}, {Any, Any}}
}

// SetFaults sets the faults of every link to which no [Network.SetLink] applies. Packets
// that are already under way keep their delay.
func (n *Network) SetFaults(f Faults) {
	n.change(func(time.Time) { n.topology.faults = f.valid() })
}

// SetLink sets the faults of the link from one node to another. The opposite direction is
// another link. from and to may be [Any]. If several calls apply to a link, the most
// specific one counts: first SetLink(a, b), then SetLink(a, Any), SetLink(Any, b),
// SetLink(Any, Any) and last SetFaults. The nodes need not exist yet.
func (n *Network) SetLink(from, to string, f Faults) {
	n.recordNames(from, to)
	n.change(func(time.Time) {
		if n.topology.byLink == nil {
			n.topology.byLink = make(map[linkKey]Faults)
		}
		n.topology.byLink[linkKey{from, to}] = f.valid()
	})
}

// ResetLink undoes a [Network.SetLink] with the same names.
func (n *Network) ResetLink(from, to string) {
	n.recordNames(from, to)
	n.change(func(time.Time) { delete(n.topology.byLink, linkKey{from, to}) })
}

// Cut stops everything from one node to another. The opposite direction stays open. from
// and to may be [Any]: after Cut(name, Any) nothing that the node sends arrives, and
// after Cut(Any, name) the node receives nothing, not even from another node of the same
// name.
//
// Packets are dropped, even those that are already under way. The bytes of streams wait
// until [Network.Mend] or [Network.Heal]. A stream can only be dialed while both
// directions are open.
//
// The waiting bytes arrive even if their sender was killed meanwhile.
func (n *Network) Cut(from, to string) {
	n.recordNames(from, to)
	n.change(func(time.Time) {
		if n.topology.cuts == nil {
			n.topology.cuts = make(map[linkKey]struct{})
		}
		n.topology.cuts[linkKey{from, to}] = struct{}{}
	})
}

// Mend undoes a [Network.Cut] with the same names.
func (n *Network) Mend(from, to string) {
	n.recordNames(from, to)
	n.change(func(time.Time) { delete(n.topology.cuts, linkKey{from, to}) })
}

// Partition divides the nodes into groups. Nodes of different groups cannot reach each
// other, as after [Network.Cut] in both directions. All nodes that are in none of the
// groups, including those that are added later, form one more group. So
// Partition([]string{"a"}) separates a from all others.
//
// Partition replaces an earlier partition; without arguments it only ends it. It does not
// change what Cut has done. A name in several groups belongs to the last of them.
func (n *Network) Partition(groups ...[]string) {
	n.recordNames(slices.Concat(groups...)...)
	n.change(func(time.Time) {
		n.topology.groups = nil
		for i, group := range groups {
			if n.topology.groups == nil {
				n.topology.groups = make(map[string]int)
			}
			for _, name := range group {
				n.topology.groups[name] = i + 1
			}
		}
	})
}

// Heal undoes every [Network.Cut] and [Network.Partition]. It does not change faults and
// pauses.
func (n *Network) Heal() {
	n.change(func(time.Time) {
		n.topology.cuts, n.topology.groups = nil, nil
	})
}

// Pause holds back all traffic of a node until [Network.Resume], as if the node's machine
// were suspended. Packets to the node and packets from it wait, at most [Options.Inbox]
// in each direction. The bytes of its streams wait too, and so does dialing. Pause does
// not hold back packets that the node has sent before, or that are in its PacketCh
// already.
//
// The node's program and its timers run on, because they do not belong to the network. To
// the node it looks as if all other nodes had stopped. The node need not exist yet.
// In a [Cluster], Kill and Stop end the pause.
//
// A frozen process accepts new connections, and serves their requests when it resumes. A paused
// node serves only earlier ones, so connect before Pause.
func (n *Network) Pause(name string) {
	n.recordNames(name)
	n.change(func(time.Time) {
		if n.topology.paused == nil {
			n.topology.paused = make(map[string]struct{})
		}
		n.topology.paused[name] = struct{}{}
	})
}

// Resume ends a [Network.Pause]. Waiting packets are delivered and sent at once, in
// order. To drop them instead, call [Network.DropBacklog] first.
func (n *Network) Resume(name string) {
	n.recordNames(name)
	n.change(func(now time.Time) {
		if !n.topology.isPaused(name) {
			return
		}
		delete(n.topology.paused, name)
		for _, t := range n.named(name) {
			t.release(now)
		}
	})
}

// DropBacklog drops the packets that wait because the node is paused, in both directions,
// and returns their number. Drops.Paused counts them.
func (n *Network) DropBacklog(name string) int {
	n.recordNames(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	dropped := 0
	for _, t := range n.named(name) {
		dropped += t.dropBacklog()
	}
	return dropped
}
