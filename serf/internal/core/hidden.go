package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Memberlist hides a member that flaps, loses most packets or has not answered yet. This package
// shows such a member as failed, or not at all, so that programs give it no work. But the member is
// running, so messages must still reach it.

// HandleRecord handles a member's changed record from memberlist, even if the member is hidden. If
// the change also causes an event, HandleRecord is called first.
func (c *Core) HandleRecord(now time.Time, n *Node) {
	if n.Gone() {
		delete(c.running, n.Name)
	} else {
		c.running[n.Name] = n
	}
	m := c.members[n.Name]
	if m == nil {
		return
	}
	m.hasLeft = n.State == swim.Left
	if m.Status != Failed {
		return
	}
	m.Node = n
	if m.hasLeft { // do not wait for the leave intent, which may be lost
		m.Status = Left
		c.report(now, Change{Kind: KindLeave, Member: m.Member})
	}
}

// IsHidden reports whether the named member is running, although memberlist does not list it.
func (c *Core) IsHidden(name string) bool {
	m, _ := c.Member(name)
	return c.running[name] != nil && !m.Live() && name != c.p.Name
}

// Hidden returns the hidden members by name.
func (c *Core) Hidden() map[string]*Node {
	hidden := map[string]*Node{}
	for name, n := range c.running {
		if c.IsHidden(name) {
			hidden[name] = n
		}
	}
	return hidden
}

// Recipients returns the members that a message must reach: the live and the hidden ones.
func (c *Core) Recipients() []*Node {
	nodes := slices.SortedFunc(maps.Values(c.Hidden()), func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	for _, m := range c.order {
		if m.Live() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// nobodyListens reports whether no other member is live or hidden.
func (c *Core) nobodyListens() bool { return c.alone() && len(c.Hidden()) == 0 }

// Stopped returns the failed and left members that are not merely hidden.
func (c *Core) Stopped() []Member {
	return slices.DeleteFunc(c.Gone(), func(m Member) bool { return c.IsHidden(m.Name) })
}
