package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node that was cut off or paused for minutes still lists the members that have gone meanwhile, and the others have
// forgotten those. If its table brought them back, every member would list them until a new suspicion has run out.
// So after such a silence all other members are stale, until they answer a probe or another node says that they are alive.
//
// A push/pull has a stale member as a suspect with the incarnation 0. Every implementation ignores that entry, because
// it is older than any record. It must not be left out: a table of one entry means a new node, which any cluster accepts.
//
// The rule holds for up to FewMembers, so a round of probes soon ends it. In a larger cluster, a node that joins after
// an outage of the whole network would wait for most members too long.

// silentProbes is how many ProbeIntervals a silence lasts at least. A working node receives something in each.
const silentProbes = 10

// hasBeenSilent reports whether nothing has arrived for as long as the others remember a dead member.
func (c *Core) hasBeenSilent(now time.Time) bool {
	limit := max(c.p.GossipToDead, silentProbes*c.p.ProbeInterval)
	return c.health.Silence(now) > limit && c.p.ProbeInterval > 0 && c.table.Live() <= swim.FewMembers
}

// markAllStale follows a silence. The push/pull that it asks for usually leaves only the members that have gone.
func (c *Core) markAllStale(now time.Time) {
	for _, m := range c.table.All() {
		if m != c.self && !m.Gone() {
			editDetails(c.table.Own(m), func(r details) details { r.stale = true; return r })
		}
	}
	c.reconcile.WantUserState()
	c.syncSoon(now)
}

func markFresh(m *member) {
	if detailsOf(m).stale {
		editDetails(m, func(r details) details { r.stale = false; return r })
	}
}

func (c *Core) isStale(m *member, silent bool) bool {
	return m != c.self && m.State() == swim.Alive && (silent || detailsOf(m).stale)
}

func staleEntry(m *member) swim.Entry {
	suspect := m.Record().Copy()
	suspect.State = swim.Suspect
	return swim.Entry{Node: suspect}
}

// MarkStale marks the stale members among the entries of a comparison, as EntriesToSend does for a whole table.
func (c *Core) MarkStale(now time.Time, entries []swim.Entry) {
	silent := c.hasBeenSilent(now)
	for i, e := range entries {
		if m := c.table.Named(e.Node.Name); m != nil && c.isStale(m, silent) {
			entries[i] = staleEntry(m)
		}
	}
}

// syncSoon brings the next regular round forward.
func (c *Core) syncSoon(now time.Time) {
	t := &c.rounds[roundPushPull]
	if due := c.reconcile.Soon(now); t.Scheduled() && due.Before(t.At()) {
		c.pushPullAt(now, due)
	}
}

// lacksStale reports whether r is another node's entry for a stale member, of which this node knows no more. Then this
// node asks again soon, because it may have joined just after an outage.
func (c *Core) lacksStale(r *wire.NodeState) bool {
	if swim.State(r.State) != swim.Suspect || r.Incarnation != 0 {
		return false
	}
	m := c.table.Find(r.Name)
	return m == nil || detailsOf(m).stale
}
