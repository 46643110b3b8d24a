package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// This file sends the pings and opens the streams that package heal asks for.

// LostMembers returns the failed members that this node looks for, the oldest loss first.
func (c *Core) LostMembers() (nodes []*swim.Node) {
	for _, n := range c.heal.Members() {
		if n.State != swim.Left && c.Member(n.Name).Gone() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// LostNames returns the names of LostMembers.
func (c *Core) LostNames() (names []string) {
	for _, n := range c.LostMembers() {
		names = append(names, n.Name)
	}
	return names
}

// ClusterIDs returns the ids by which a lost member can tell that this node belongs to its cluster.
func (c *Core) ClusterIDs() swim.ClusterIDs { return c.reconcile.ClusterIDs() }

// setHealTimer sets the timer for the next step of the search.
func (c *Core) setHealTimer(now time.Time) {
	t := &c.rounds[roundHeal]
	if due := c.heal.Next(); due.IsZero() {
		c.timers.Remove(t)
	} else if !t.Scheduled() || !due.Equal(t.At()) {
		c.timers.Set(now, t, due)
	}
}

// startReconnect begins to look for a member that was declared dead.
func (c *Core) startReconnect(now time.Time, m *member) {
	if c.p.HealInterval > 0 {
		c.heal.Lost(now, m, c.reconcile.ClusterIDs())
		c.setHealTimer(now)
	}
}

// MarkForgotten notes that the program does not expect a dead member back. The table keeps it for a while all the same.
func (c *Core) MarkForgotten(name string) {
	if m := c.table.Named(name); m != nil && m.State() == swim.Dead {
		editHistory(m).forgotten = true
	}
}

// healRound does what is due of the search.
func (c *Core) healRound(now time.Time) {
	if c.heal.PingIsDue(now) {
		c.pingLost(now)
	}
	for _, d := range append(c.heal.TrySeeds(now), c.heal.TryAnswered(now)...) {
		c.dial(now, d, nil)
	}
	c.setHealTimer(now)
}

// pingLost pings one lost member.
func (c *Core) pingLost(now time.Time) {
	for _, n := range c.heal.Members() {
		// At another address, where it may be invented: see alive.
		if m := c.table.Named(n.Name); m != nil && m.State() == swim.Alive && c.isVerified(now, m) {
			c.heal.Found(n.Name)
		}
	}
	if n := c.heal.NextLost(now); n != nil {
		c.sendReconnectPing(now, n)
	}
	c.heal.Pinged(now)
	c.setHealTimer(now)
}

// healThrough reports whether this node is joining again through a lost member on that host.
func (all dials) healThrough(host netip.Addr) bool {
	for _, d := range all {
		if d.kind == swim.DialHeal && d.to.Addr.Addr() == host {
			return true
		}
	}
	return false
}

// PostponeSeed follows the answer to a read of a table. It reports whether that dial is for a seed, and must end because
// other nodes join the seed first.
func (c *Core) PostponeSeed(now time.Time, id swim.DialID) bool {
	d := c.dials[id]
	return d != nil && d.kind == swim.DialSeed && c.heal.PostponeSeed(now, d.began, d.to.Host)
}

// Recognize decides whether the shell exchanges tables with the node whose table a dial has read. With Peek, that
// node must belong to this node's cluster.
func (c *Core) Recognize(now time.Time, id swim.DialID, s *swim.PeerInfo) bool {
	d, known := c.dials[id]
	if !known || c.leaving {
		return false
	}
	if !d.peek {
		return true
	}
	ours, report := c.heal.Recognize(now, d.kind, d.to, s, c.reconcile.ClusterIDs())
	if report {
		c.trace(swim.TraceEvent{Kind: swim.TraceOtherCluster, Node: s.Names(), From: s.At.String()})
	}
	return ours
}

// lostMemberReached follows a push/pull with a lost member. Both sides have by now refuted
// what the other one said about them. This node also tells the member directly that it is
// alive, because the member may not be in the table yet, and then gets no gossip.
func (c *Core) lostMemberReached(now time.Time, to swim.Endpoint) {
	if c.self == nil || c.leaving {
		return
	}
	if c.heal.Reached(now, to.Name) {
		c.setHealTimer(now)
	}
	if !c.sendWhenSigned(to) {
		c.fx.Send(to, c.appendSelf(c.fx.Buf))
	}
}

// traceFound reports the members that were found by a push/pull with a lost member or a seed.
// They have become alive since it began. The lost member itself may still have to refute.
func (c *Core) traceFound(now, began time.Time, through swim.Endpoint) {
	var found swim.NameList
	if c.heal.Unreached(through.Name) {
		found.Add(through.Name)
	}
	for _, m := range c.table.All() {
		if m != c.self && !m.Gone() && c.table.StateAge(now, m) <= now.Sub(began) {
			found.Add(m.Name())
		}
	}
	if found.Len() > 0 {
		c.trace(swim.TraceEvent{Kind: swim.TraceFound, Node: found.String(), From: through.String()})
	}
}

// Alone reports whether no other member is alive or suspect.
func (c *Core) Alone() bool { return c.table.Alone(c.self) }

// rejoinIfListIsStale follows a failed probe: the table that a seed has sent may have been out of date.
func (c *Core) rejoinIfListIsStale(now time.Time) {
	for !c.health.Overloaded() && c.heal.RenewTable(now, c.health.Failures()) {
		c.setHealTimer(now)
	}
}

// RememberSeeds takes the addresses that a call of Join was given.
func (c *Core) RememberSeeds(now time.Time, seeds []swim.Seed) {
	c.heal.RememberSeeds(now, seeds)
	c.setHealTimer(now)
}

// Search is what the shell may use of heal.Search. None of these methods has an effect for the core to carry out.
type Search interface {
	SeedReached(arg string, at netip.AddrPort, name string)
	SeedIsMember(arg string, at netip.AddrPort, name string)
	SeedReachedUnnamed(arg string, at netip.AddrPort)
	SeedFailed(arg string, portClosed bool)
	SeedRefused(arg string)
	IsOwnAddress(at netip.AddrPort) bool
	ListSeeds(addrs []netip.AddrPort) map[netip.AddrPort]bool
	NoSeed() bool
	Left(now time.Time) []string
	GoneAt(name string) time.Time
	Forget(name string) bool
	Found(name string) bool // leaves the seeds alone, because they are tried also when their members have left
}

// Search returns the search for lost members and seeds. It is guarded like the core.
func (c *Core) Search() Search { return &c.heal }
