package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node that was cut off or paused for minutes still lists the members that have gone meanwhile. The others have
// forgotten those, or have joined later. If its table brought them back, every member would list them until a new
// suspicion has run out. So all other members are stale to such a node, until they answer it or another node says that they
// are alive. The node pings a stale member when it has to send that member's entry: see reconcile.Stale.
//
// A push/pull has a stale member as a suspect with the incarnation 0. Every implementation ignores that entry, because
// it is older than any record. It must not be left out: a table of one entry means a new node, which any cluster accepts.

// silentProbes is how many ProbeIntervals a silence lasts at least. A working node receives something in each.
const silentProbes = 10

// checkContact notices that this node is out of touch. Either nothing has arrived for as long as the others remember a
// dead member, or its probes keep failing, as in a small group that is cut off together.
func (c *Core) checkContact(now time.Time) (outOfTouch bool) {
	limit := max(c.p.GossipToDead, silentProbes*c.p.ProbeInterval)
	silent := c.health.Silence(now) > limit
	failing := c.health.ProbesKeepFailing(now) || c.health.FailingFor(now) > limit
	unanswered := failing && !c.health.Overloaded() // pings to all would add to an overload
	outOfTouch = (silent || unanswered) && c.p.ProbeInterval > 0
	returned := c.reconcile.Stale.Observe(now, outOfTouch)
	if returned {
		c.reconcile.WantUserState()
		c.syncSoon(now)
	}
	return outOfTouch
}

// syncSoon brings the next regular round forward. It carries the user state, which no repair does,
// and works beside older members: see TestUpdatesArriveBesideMembersWithoutChecksums.
func (c *Core) syncSoon(now time.Time) {
	t := &c.rounds[roundPushPull]
	if due := c.reconcile.Soon(now); t.Scheduled() && due.Before(t.At()) {
		c.pushPullAt(now, due)
	}
}

// MarkStale marks the stale members among the entries of a push/pull, and pings them.
func (c *Core) MarkStale(now time.Time, entries []swim.Entry) {
	c.checkContact(now)
	for i, e := range entries {
		if e.Node.State == swim.Alive && c.reconcile.Stale.Has(e.Node.Name) {
			c.pingStale(now, c.table.Peek(e.Node.Name))
			suspect := e.Node.Copy()
			suspect.State = swim.Suspect
			entries[i] = swim.Entry{Node: suspect}
		}
	}
}

// staleAckTimeout allows for a distant member, or for a second ping. It is short, because members that have gone never answer.
const staleAckTimeout = 500 * time.Millisecond

// PingStale pings all stale members. It returns how long the table for a joining node waits for their acks at most, or 0 if none is missing.
func (c *Core) PingStale(now time.Time) (timeout time.Duration) {
	c.checkContact(now)
	if c.reconcile.Stale.Len() == 0 {
		return 0
	}
	for _, m := range c.table.All() {
		if m.State() == swim.Alive && c.reconcile.Stale.Has(m.Name()) {
			c.pingStale(now, m)
			timeout = staleAckTimeout + c.rtt.Average()
		}
	}
	return timeout
}

func (c *Core) pingStale(now time.Time, m *member) {
	if !c.isVerified(now, m) { // an invented member may have the address of a third party
		return
	}
	seq, ok := c.reconcile.Stale.Ask(now, m.Name())
	if ok {
		c.sendTo(m, c.appendSourced(c.fx.Buf, &wire.Ping{SeqNo: seq, Node: wire.Bytes(m.Name()), Bare: true}))
	}
}

// checkSilentStale treats a stale member that is silent, and that another node does not list, like
// a dead entry of that node's table. The entry itself may have been reaped long ago.
//
// A member that is long gone is therefore reported as failed, even if it has left.
func (c *Core) checkSilentStale(now time.Time) {
	for name, ok := c.reconcile.Stale.NextSilent(now); ok; name, ok = c.reconcile.Stale.NextSilent(now) {
		if m := c.table.Named(name); m != nil {
			c.deadByMerge(now, m, m.Incarnation())
		}
	}
}
