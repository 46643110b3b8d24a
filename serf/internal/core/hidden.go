package core

import "slices"

// Memberlist hides a member that flaps, loses most packets or has not answered yet. Here such a member is failed or
// unknown, so that programs give it no work. But it runs, so messages must reach it.

// AskForRunning sets the source of the members that run, hidden or not. The Core has to ask, because a hidden member
// causes no events. running returns a new slice, and runs answers for one name. Neither may wait.
func (c *Core) AskForRunning(running func() []*Node, runs func(name string) bool) {
	c.running, c.runs = running, runs
}

// IsHidden reports whether the member with that name is hidden. It does not read the whole table.
func (c *Core) IsHidden(name string) bool {
	if m, _ := c.Member(name); m.Live() || name == c.p.Name {
		return false
	}
	return c.runs != nil && c.runs(name)
}

// hidden returns the other members that run, but are not live. It reads the whole table of memberlist.
func (c *Core) hidden() []*Node {
	if c.running == nil {
		return nil
	}
	return slices.DeleteFunc(c.running(), func(n *Node) bool {
		m, _ := c.Member(n.Name)
		return m.Live() || n.Name == c.p.Name
	})
}

// Hidden returns the hidden members by name.
func (c *Core) Hidden() map[string]*Node {
	byName := map[string]*Node{}
	for _, n := range c.hidden() {
		byName[n.Name] = n
	}
	return byName
}

// Recipients returns the members that a message must reach: the live and the hidden ones.
func (c *Core) Recipients() []*Node {
	nodes := c.hidden()
	for _, m := range c.order {
		if m.Live() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// nobodyListens reports whether no other member is live or hidden.
func (c *Core) nobodyListens() bool { return c.alone() && len(c.hidden()) == 0 }

// Stopped returns the failed and left members that are not merely hidden.
func (c *Core) Stopped() []Member {
	if len(c.gone) == 0 {
		return nil
	}
	hidden := c.Hidden()
	return slices.DeleteFunc(c.Gone(), func(m Member) bool { return hidden[m.Name] != nil })
}
