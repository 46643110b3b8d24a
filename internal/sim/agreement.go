package sim

import (
	"bytes"
	"fmt"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Disagreement describes a running node whose member list is wrong. The list must have exactly the
// running nodes of its cluster that are not leaving, with their current data. The result is empty
// if all lists are right.
func (c *Cluster) Disagreement() string {
	byCluster := make([][]*Node, c.options.Clusters)
	for _, n := range c.live() {
		byCluster[n.cluster] = append(byCluster[n.cluster], n)
	}
	return c.firstDisagreement(byCluster)
}

func (c *Cluster) firstDisagreement(groups [][]*Node) string {
	for _, nodes := range groups {
		if d := c.disagreement(nodes); d != "" {
			return d
		}
	}
	return ""
}

// disagreement is Disagreement for a group of nodes: each node must list exactly the group.
func (c *Cluster) disagreement(nodes []*Node) string {
	in := map[*Node]bool{}
	for _, n := range nodes {
		in[n] = true
	}
	for _, n := range nodes {
		seen := 0
		for m := range n.Core.Members {
			if m.Gone() {
				continue
			}
			other := c.ownerOf(m)
			switch {
			case other == nil || !in[other]:
				return fmt.Sprintf("%s sees %s %s at %v", n.Name, m.Name, m.State, m.Address())
			case m.State != swim.Alive:
				return fmt.Sprintf("%s suspects %s", n.Name, other.Name)
			case m.Incarnation != other.Core.Incarnation() || !bytes.Equal(m.Meta, other.Core.Self().Meta):
				return fmt.Sprintf("%s knows %s at incarnation %d, which is at %d", n.Name, other.Name, m.Incarnation, other.Core.Incarnation())
			}
			if !m.Shown {
				if why, _ := n.Core.Explain(c.now(n), m.Name); why.LossPercent > 0 {
					return fmt.Sprintf("%s hides %s because of loss", n.Name, other.Name)
				}
			}
			seen++
		}
		if seen != len(nodes) {
			return fmt.Sprintf("%s sees %d of %d members", n.Name, seen, len(nodes))
		}
	}
	return ""
}

// ownerOf returns the node that has the name and the address of m, or nil if none has
// both.
func (c *Cluster) ownerOf(m core.Member) *Node {
	if n := c.at(addrPort(&m.Node)); n != nil && n.Name == m.Name && n.cluster == int(m.DCur) {
		return n
	}
	return nil
}

// components splits the running nodes into groups that cannot exchange updates: no node lists a
// node of another group at its true address.
func (c *Cluster) components() [][]*Node {
	nodes := c.live()
	group := map[*Node]int{}
	for i, n := range nodes {
		group[n] = i
	}
	for _, n := range nodes {
		for m := range n.Core.Members {
			other := c.ownerOf(m)
			if m.Gone() || other == nil {
				continue
			}
			if to, ok := group[other]; ok && to != group[n] {
				from := group[n]
				for x, g := range group {
					if g == from {
						group[x] = to
					}
				}
			}
		}
	}
	byGroup := map[int][]*Node{}
	for _, n := range nodes {
		byGroup[group[n]] = append(byGroup[group[n]], n)
	}
	var out [][]*Node
	for _, n := range nodes {
		if g := byGroup[group[n]]; g[0] == n {
			out = append(out, g)
		}
	}
	return out
}
