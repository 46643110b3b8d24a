package memberlisttest

import (
	"iter"
	"maps"
	"slices"
)

// This file tells a Cluster which nodes can reach each other, and which names that the test has
// passed to Cut, Pause and the like belong to no node.

// canDial reports whether streams pass between two nodes.
func (n *Network) canDial(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.topology.streamBlocked(a, b) && !n.topology.streamBlocked(b, a)
}

// parts groups the named nodes into sets that reach each other, directly or through other nodes. It
// leaves out paused nodes, and uses only links that are open in both directions.
func (n *Network) parts(names []string) (parts [][]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(names), n.topology.isPaused)
	for len(rest) > 0 {
		part := []string{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(part); i++ {
			var apart []string
			for _, name := range rest {
				if n.topology.cut(part[i], name) || n.topology.cut(name, part[i]) {
					apart = append(apart, name)
				} else {
					part = append(part, name)
				}
			}
			rest = apart
		}
		parts = append(parts, part)
	}
	return parts
}

// recordNames records the node names that a fault refers to, so that a Cluster can report mistyped
// ones.
func (n *Network) recordNames(names ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range names {
		if name != Any {
			n.inFaults[name] = true
		}
	}
}

// unknownInFaults returns the names that a fault has referred to, but that no node has ever had.
func (n *Network) unknownInFaults() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unknown(maps.Keys(n.inFaults))
}

// unknownInPartition returns the names in the present partition that no node has had.
func (n *Network) unknownInPartition() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unknown(maps.Keys(n.topology.groups))
}

// unknown returns those names that no node has had, sorted. n.mu is held.
func (n *Network) unknown(names iter.Seq[string]) []string {
	return slices.DeleteFunc(slices.Sorted(names), func(name string) bool { return n.last[name].IsValid() })
}
