package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// This file gives read access to the state of a core. It also lets simulations and tests start a
// core that already knows its members.

// Member is a core's view of one node. It is valid until the next step of the core. The zero value
// represents an unknown node.
type Member struct {
	*swim.Record
	Incarnation uint32
	Shown       bool // users see the member
	Forgotten   bool // MarkForgotten has been called since it last died
	update      *transmit.Entry[update]
}

// Gone reports whether the node is dead, has left or is not known.
func (m Member) Gone() bool { return m.Record == nil || m.State >= swim.Dead }

// Update returns the ID of the queued gossip update about the member, and how often it has been
// sent. A later update has a higher ID. The ID is 0 if no update is queued.
func (m Member) Update() (number uint64, transmits int) {
	if m.update == nil {
		return 0, 0
	}
	return m.update.ID(), m.update.Transmits()
}

// AppendUpdate appends the encoded gossip update about the member, if one is queued.
func (m Member) AppendUpdate(dst []byte) []byte {
	if m.update == nil {
		return dst
	}
	return appendUpdate(dst, &m.update.Value)
}

func inspect(m *member) Member {
	return Member{Record: m.Record(), Incarnation: m.Incarnation(), Shown: !m.Gone() && !detailsOf(m).hidden, Forgotten: historyOf(m).forgotten, update: m.Update}
}

// Member returns the core's view of the node with that name.
func (c *Core) Member(name string) Member {
	if m := c.table.Peek(name); m != nil {
		return inspect(m)
	}
	return Member{}
}

// Members iterates over the whole member list, including this node and the members that are gone.
func (c *Core) Members(yield func(Member) bool) {
	for _, m := range c.table.All() {
		if !yield(inspect(m)) {
			return
		}
	}
}

// Running returns the members that are alive or suspect, including those that users do not see, in
// a new slice.
func (c *Core) Running() []*swim.Node {
	nodes := make([]*swim.Node, 0, c.table.Live())
	for _, m := range c.table.All() {
		if !m.Gone() {
			nodes = append(nodes, &m.Record().Node)
		}
	}
	return nodes
}

// Know adds members that are alive at incarnation 1, as if the core had known them for a long time.
// It notifies neither users nor other members, and also drops all queued updates.
func (c *Core) Know(now time.Time, members []*swim.Record) {
	c.table.Reserve(1 + len(members))
	for _, r := range members {
		c.table.Insert(r, 1, now)
	}
	c.merge.ever = true
	c.ForgetUpdates()
	c.timers.Remove(&c.rounds[roundGossip])
}

// SpreadPushPulls moves the next push/pull to a random moment, as in a cluster that has run for a
// long time.
func (c *Core) SpreadPushPulls(now time.Time) {
	if c.rounds[roundPushPull].Scheduled() {
		c.pushPullAt(now, now.Add(swim.RandomUpTo(c.rng, c.reconcile.Interval())))
	}
}

// ForgetUpdates drops all updates that wait to be gossiped.
func (c *Core) ForgetUpdates() {
	c.removeUpdates(gossip.Suspicion, 0)
	c.gossip.Trim() // free the queue's memory, including the entries released just now
}

// Incarnation returns the incarnation of this node.
func (c *Core) Incarnation() uint32 { return c.incarnation }

// CountPings makes the sequence numbers of pings count up from 1, so that scripts and traces are
// readable.
func (c *Core) CountPings() {
	last := uint32(0)
	c.pings.newSeq = func() uint32 {
		last++
		return last
	}
}

// LastPing returns the sequence number of the last ping.
func (c *Core) LastPing() uint32 { return c.pings.seq }

// LastDial returns the ID of the last dial that the core has requested.
func (c *Core) LastDial() swim.DialID { return c.lastDial }

// Survey calls f for every member in the list. changed is when its state last changed.
func (c *Core) Survey(now time.Time, f func(n *swim.Node, incarnation uint32, changed time.Time)) {
	for _, m := range c.table.All() {
		f(&m.Record().Node, m.Incarnation(), now.Add(-c.table.StateAge(now, m)))
	}
}

// ViewHash returns a hash of the members that are alive or suspect, for users.
func (c *Core) ViewHash() uint64 { return c.table.ViewHash() }

// SharedMembers and Loan let the cores of a large simulation share the memory of their member
// lists.
type (
	SharedMembers = table.SharedMembers
	Loan          = table.Loan
)

// NewSharedMembers returns a shared list of members that are alive at incarnation 1.
func NewSharedMembers(now time.Time, members []*swim.Record) *SharedMembers {
	return table.NewSharedMembers(now, members, newLocal(details{shared: true}))
}

// KnowShared has the same effect as Know with all other shared members. The core must be one of
// these members, must have started when the shared list was made, and must know only itself.
func (c *Core) KnowShared(now time.Time, shared *SharedMembers) {
	shared.Share(&c.table)
	c.Know(now, nil)
}

// Borrow is like KnowShared, but in a very large simulation, all cores use one member list in turn.
// This core may run only until Borrow or Resume gives that list to another core.
func (c *Core) Borrow(now time.Time, shared *SharedMembers) *Loan {
	l := shared.Lend(&c.table)
	c.Know(now, nil)
	return l
}
