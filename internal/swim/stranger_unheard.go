package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// One forged packet can announce members at the address of a third party. So a member that this node knows
// only from other members, or that has moved to another address, is unheard at first: as far as this node
// knows, no member has had an answer from that address. An unheard member gets pings, because these are short,
// and nothing else: no gossip, no helpers, no push/pull and no last look, and no search when it is dead. A
// probe still tries a stream before the first accusation, because a firewall may drop UDP. A member becomes
// heard in three ways:
//
//   - The member answers this node. When this node would send it gossip for the first time,
//     it sends a ping instead, and the gossip as soon as the ack arrives. So a newcomer gets
//     its news one round trip later.
//   - A packet about the member comes from the member's own address. To forge that, a
//     stranger has to send a packet to each node that is to believe it. See maxTrusted.
//   - The member stays alive for heardAfter rounds of probes, because other members would
//     have accused it if it did not answer them.
//
// A node that has just started counts all members as heard, because in a cluster that starts
// all at once every member is a newcomer. Some members from push/pulls count as heard too: see
// vouchedFor.

// heardAfter is the number of rounds of probes after which a member counts as heard, and of
// probe intervals after which a node has no longer just started.
const heardAfter = 10

// heard reports whether m has answered a member, as far as this node can tell.
func (c *Core) heard(now time.Time, m *member) bool {
	if m.extra == nil || !m.extra.unheard {
		return true
	}
	if m.node.State != Alive || c.p.ProbeInterval <= 0 {
		return false
	}
	// In each ProbeInterval every member probes another one. Invented members probe nobody, so
	// a round takes longer if there are many.
	rounds := heardAfter * c.table.len() / max(1, c.table.len()-c.unheard)
	return c.table.stateAge(now, m) > time.Duration(rounds)*c.p.ProbeInterval
}

// census is the last count of heardMembers.
type census struct {
	at    time.Time
	heard int
}

// heardMembers returns how many members are alive or suspect, and heard. The number may be a
// second old, because counting reads the whole table.
func (c *Core) heardMembers(now time.Time) int {
	if c.unheard == 0 {
		return c.table.live()
	}
	if now.Sub(c.census.at) >= time.Second {
		c.census = census{at: now}
		for _, m := range c.table.all {
			if !m.gone() && c.heard(now, m) {
				c.census.heard++
			}
		}
	}
	return c.census.heard
}

// justStarted reports whether this node has not run for long.
func (c *Core) justStarted(now time.Time) bool {
	return now.Sub(c.table.epoch) <= heardAfter*c.p.ProbeInterval
}

// vouchedFor reports whether a push/pull shows that a new member is not invented: this node
// has asked for the table in order to join, or the member is on the host at the other
// end of the stream. Some transports do not know that host. Then every member counts.
func (c *Core) vouchedFor(now time.Time, n *Record) bool {
	o := &c.origin
	return c.merging && (o.asked || !o.host.IsValid() || o.host == n.addr().Addr() && c.takesOnTrust(now, n.Name))
}

// maxTrusted is how many members count as heard in newcomerTime only because their own host has
// announced them. A stranger can invent any number on its own host. Further ones have to answer.
const maxTrusted = 16

// takesOnTrust reports whether a member counts as heard because its own host has announced it, and counts that
// member. It returns false for the name of a lost member, because the search for that member would end.
func (c *Core) takesOnTrust(now time.Time, name string) bool {
	return c.lostNamed(name) == nil && c.trusted.admit(now, maxTrusted)
}

// setUnheard marks m as unheard or as heard.
func (c *Core) setUnheard(m *member, unheard bool) {
	if m.details().unheard == unheard {
		return
	}
	if unheard && m.extra == nil {
		m.extra = c.newcomer // saves an allocation for each newcomer
	} else {
		m.editDetails(func(r *details) { r.unheard, r.greeted = unheard, false })
	}
	if unheard {
		c.unheard++
		return
	}
	c.unheard--
	if sp := m.details().suspicion; sp != nil {
		sp.spared = 0 // see beginSuspicion
	}
}

// heardFrom notes that a packet came from an address, and was about the member with that name
// or sent in its name.
func (c *Core) heardFrom(now time.Time, from Endpoint, name []byte) {
	if c.unheard == 0 {
		return
	}
	if m := c.table.find(name); m != nil && m.details().unheard && m.node.addr() == from.Addr && c.takesOnTrust(now, m.node.Name) {
		c.setUnheard(m, false)
	}
}

// answeredUs notes that m has answered this node. If m was unheard, it gets the gossip that
// waited for the answer.
func (c *Core) answeredUs(m *member) {
	if !m.details().unheard {
		return
	}
	c.setUnheard(m, false)
	c.newcomers.earn()
	if !m.gone() && c.gossip.len() > 0 {
		c.beginDatagram(m)
		c.fill()
	}
}

// greeting is a ping to an unheard member that would get gossip otherwise.
type greeting struct {
	seq    uint32
	member *member
	timer  deadline.Item[any]
}

// greet sends an unheard member a ping. It returns false if the member has got one, or is
// suspect and gets pings anyway.
func (c *Core) greet(now time.Time, m *member) bool {
	if m.node.State != Alive || m.extra.greeted {
		return false
	}
	m.editDetails(func(r *details) { r.greeted = true })
	g := &greeting{member: m}
	g.seq = c.awaitAck(g)
	g.timer.Value = g
	c.timers.Set(now, &g.timer, now.Add(c.p.ProbeTimeout))
	c.sendPing(&m.node.Node, g.seq)
	return true
}

func (c *Core) endGreeting(g *greeting) {
	c.timers.Remove(&g.timer)
	delete(c.awaited, g.seq)
}

// A goodbye, or an accusation in a push/pull, makes this node send the member a packet at once: a
// question. One compressed message can hold thousands of them. So this node sends maxQuestions in
// a second, and only the first maxUnheardQuestions may go to unheard members. A member that is heard
// is asked later in any case.
const (
	maxQuestions        = 1024
	maxUnheardQuestions = 4
)

// questions counts the questions since a second began.
type questions struct {
	second time.Time
	sent   int
}

// askedHosts holds the hosts that mayAskUnheard has allowed in this period of newcomerTime.
type askedHosts struct {
	since time.Time
	hosts []netip.Addr
}

// maxAskedHosts keeps these pings to about one a second.
const maxAskedHosts = 64

// mayAskUnheard reports whether an unheard member gets one ping before it is removed. Usually gossip
// tells it of the accusation and brings its refutation, but not while gossip is behind. Invented members
// can cause that. So each host gets one such ping in newcomerTime, however many members it has.
func (c *Core) mayAskUnheard(now time.Time, m *member) bool {
	a, host := &c.askedHosts, m.node.addr().Addr()
	if now.Sub(a.since) >= newcomerTime {
		*a = askedHosts{since: now}
	}
	if !c.gossipIsBehind() || len(a.hosts) == maxAskedHosts || slices.Contains(a.hosts, host) {
		return false
	}
	a.hosts = append(a.hosts, host)
	return true
}

// mayAsk reports whether m may get a question now, and counts it.
func (c *Core) mayAsk(now time.Time, m *member) bool {
	q := &c.questions
	if now.Sub(q.second) >= time.Second {
		*q = questions{second: now}
	}
	if q.sent >= maxQuestions || q.sent >= maxUnheardQuestions && !c.heard(now, m) {
		return false
	}
	q.sent++
	return true
}
