package memberlisttest

import "slices"

// This file tells a Cluster who can reach whom.

// canDial reports whether streams pass between two nodes.
func (n *Network) canDial(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.topology.streamBlocked(a, b) && !n.topology.streamBlocked(b, a)
}

// parts divides the nodes that are not paused into those that reach each other, directly or through
// others. Only links that are open in both directions count.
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

// unknownInPartition returns the names in the present partition that no node has had.
func (n *Network) unknownInPartition() (names []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for name := range n.topology.groups {
		if _, known := n.last[name]; !known {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
