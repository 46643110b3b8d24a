package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file is for simulations and tests: they see what a core believes, and can begin
// with members that it knows already.

// Limits of the protocol that simulations measure.
const (
	CallOutFor  = callOutFor
	FlapHoldMax = flapHoldMax
	GossipBurst = gossipBurst
	MaxSpared   = maxSpared
)

// Member is what a core believes about one node. It is valid until the next step of the
// core. The zero value stands for a node that the core does not know.
type Member struct {
	*Record
	Incarnation uint32
	Shown       bool // users see the member
	news        *transmit.Entry[news]
}

// Gone reports whether the node is dead, has left or is not known.
func (m Member) Gone() bool { return m.Record == nil || m.State >= Dead }

// News returns the number of the news about the member that waits to be gossiped, and how
// often that news has been sent. Later news has a higher number. No news has the number 0.
func (m Member) News() (number uint64, transmits int) {
	if m.news == nil {
		return 0, 0
	}
	return m.news.ID(), m.news.Transmits()
}

// AppendNews appends the message with that news. It appends nothing if there is no news.
func (m Member) AppendNews(dst []byte) []byte {
	if m.news == nil {
		return dst
	}
	return m.news.Value.appendTo(dst)
}

func (m *member) inspect() Member {
	return Member{Record: m.node, Incarnation: m.incarnation, Shown: !m.gone() && !m.details().hidden, news: m.news}
}

// Member returns what the core believes about the node of that name.
func (c *Core) Member(name string) Member {
	if m := c.table.names.find(wire.Bytes(name), c.table.all); m != nil {
		return m.inspect()
	}
	return Member{}
}

// Members iterates over the whole table: this node and members that are gone are in it.
func (c *Core) Members(yield func(Member) bool) {
	for _, m := range c.table.all {
		if !yield(m.inspect()) {
			return
		}
	}
}

// Know adds members that are alive at incarnation 1, as if the core had known them for a
// long time: it tells neither users nor other members. It drops all other news, too.
func (c *Core) Know(now time.Time, members []*Record) {
	c.table.reserve(1 + len(members))
	for _, r := range members {
		c.table.insert(r, 1, now)
	}
	c.hasMerged = true
	c.ForgetNews()
	c.timers.Remove(&c.gossipTimer)
}

// SpreadPushPulls moves the next regular and the next extra round to random moments, as in a
// cluster that has run for long.
func (c *Core) SpreadPushPulls(now time.Time) {
	t := &c.pushPullTimer
	if !t.Scheduled() {
		return
	}
	c.pushPullAt(now, now.Add(c.randomUpTo(c.pushPullPause())))
	if c.planExtraRound(now); c.rounds.extra {
		c.timers.Set(now, t, now.Add(c.randomUpTo(t.At().Sub(now))))
	}
}

// ForgetNews drops all news that waits to be gossiped.
func (c *Core) ForgetNews() { c.gossip.clear(c.fx) }

// Incarnation returns the incarnation of this node.
func (c *Core) Incarnation() uint32 { return c.incarnation }

// CountPings lets the sequence numbers of pings count from 1, so that scripts and traces
// are readable.
func (c *Core) CountPings() {
	last := uint32(0)
	c.newSeq = func() uint32 {
		last++
		return last
	}
}

// LastPing returns the sequence number of the last ping.
func (c *Core) LastPing() uint32 { return c.seq }

// LastDial returns the ID of the last stream that the core has asked for.
func (c *Core) LastDial() DialID { return c.lastDial }

// Copy returns a record with the same contents that is in no Roster.
func (r *Record) Copy() *Record { return r.clone() }
