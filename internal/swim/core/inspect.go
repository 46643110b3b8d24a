package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// This file shows what a core believes. Simulations and tests can also begin
// with members that it knows already.

// Member is what a core believes about one node. It is valid until the next step of the
// core. The zero value stands for a node that the core does not know.
type Member struct {
	*swim.Record
	Incarnation uint32
	Shown       bool // users see the member
	Forgotten   bool // MarkForgotten has been called since it last died
	update      *transmit.Entry[update]
}

// Gone reports whether the node is dead, has left or is not known.
func (m Member) Gone() bool { return m.Record == nil || m.State >= swim.Dead }

// Update returns the number of the update about the member that waits to be gossiped, and how
// often that update has been sent. A later update has a higher number. The number is 0 if none waits.
func (m Member) Update() (number uint64, transmits int) {
	if m.update == nil {
		return 0, 0
	}
	return m.update.ID(), m.update.Transmits()
}

// AppendUpdate appends the message with that update. It appends nothing if there is no update.
func (m Member) AppendUpdate(dst []byte) []byte {
	if m.update == nil {
		return dst
	}
	return appendUpdate(dst, &m.update.Value)
}

func inspect(m *member) Member {
	return Member{Record: m.Record(), Incarnation: m.Incarnation(), Shown: !m.Gone() && !detailsOf(m).hidden, Forgotten: historyOf(m).forgotten, update: m.Update}
}

// Member returns what the core believes about the node of that name.
func (c *Core) Member(name string) Member {
	if m := c.table.Peek(name); m != nil {
		return inspect(m)
	}
	return Member{}
}

// Members iterates over the whole table: this node and members that are gone are in it.
func (c *Core) Members(yield func(Member) bool) {
	for _, m := range c.table.All() {
		if !yield(inspect(m)) {
			return
		}
	}
}

// Running returns the members that are alive or suspect, hidden or not, in a new slice.
func (c *Core) Running() []*swim.Node {
	nodes := make([]*swim.Node, 0, c.table.Live())
	for _, m := range c.table.All() {
		if !m.Gone() {
			nodes = append(nodes, &m.Record().Node)
		}
	}
	return nodes
}

// Know adds members that are alive at incarnation 1, as if the core had known them for a
// long time: it tells neither users nor other members. It drops all other updates, too.
func (c *Core) Know(now time.Time, members []*swim.Record) {
	c.table.Reserve(1 + len(members))
	for _, r := range members {
		c.table.Insert(r, 1, now)
	}
	c.merge.ever = true
	c.ForgetUpdates()
	c.timers.Remove(&c.rounds[roundGossip])
}

// SpreadPushPulls moves the next round to a random moment, as in a cluster that has run for long.
func (c *Core) SpreadPushPulls(now time.Time) {
	if c.rounds[roundPushPull].Scheduled() {
		c.pushPullAt(now, now.Add(swim.RandomUpTo(c.rng, c.reconcile.Interval())))
	}
}

// ForgetUpdates drops all updates that wait to be gossiped.
func (c *Core) ForgetUpdates() {
	c.removeUpdates(gossip.Suspicion, 0)
	c.gossip.Trim() // the queue was empty before the last entries were freed
}

// Incarnation returns the incarnation of this node.
func (c *Core) Incarnation() uint32 { return c.incarnation }

// CountPings lets the sequence numbers of pings count from 1, so that scripts and traces
// are readable.
func (c *Core) CountPings() {
	last := uint32(0)
	c.pings.newSeq = func() uint32 {
		last++
		return last
	}
}

// LastPing returns the sequence number of the last ping.
func (c *Core) LastPing() uint32 { return c.pings.seq }

// LastDial returns the ID of the last stream that the core has asked for.
func (c *Core) LastDial() swim.DialID { return c.lastDial }

// Survey calls f for every member in the table. changed is when its state last changed.
func (c *Core) Survey(now time.Time, f func(n *swim.Node, incarnation uint32, changed time.Time)) {
	for _, m := range c.table.All() {
		f(&m.Record().Node, m.Incarnation(), now.Add(-c.table.StateAge(now, m)))
	}
}

// ViewHash returns a hash of the members that are alive or suspect, for users.
func (c *Core) ViewHash() uint64 { return c.table.ViewHash() }

// SharedMembers and Loan let the cores of a large simulation share their members.
type (
	SharedMembers = table.SharedMembers
	Loan          = table.Loan
)

// NewSharedMembers returns a crowd of members that are alive at incarnation 1.
func NewSharedMembers(now time.Time, members []*swim.Record) *SharedMembers {
	return table.NewSharedMembers(now, members, newLocal(details{shared: true}))
}

// KnowShared has the same effects as Know with the other members of the crowd. The core must be one of
// the crowd, must have started when the crowd was made, and must know only itself.
func (c *Core) KnowShared(now time.Time, shared *SharedMembers) {
	shared.Share(&c.table)
	c.Know(now, nil)
}

// Borrow is KnowShared with borrowed lists. The core may run until the next call of Borrow or Resume.
func (c *Core) Borrow(now time.Time, shared *SharedMembers) *Loan {
	l := shared.Lend(&c.table)
	c.Know(now, nil)
	return l
}
