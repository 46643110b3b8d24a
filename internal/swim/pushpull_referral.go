package swim

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// When thousands of nodes start together, each of a few seeds would send its table thousands of times. So a busy seed
// takes a newcomer in as usual, but answers with a referral in place of its table:
//
//	newcomer ── join, "you may refer me" ──► seed      NotifyMerge, gossip about the newcomer
//	         ◄─ itself, one member, user state ──
//	         ── an empty table ────────────► that member
//	         ◄─ its table ──────────────────
//
// The member merges nothing, and may be of any implementation. If its table is of no use, the newcomer
// joins the seed again, and does not offer to be referred.

const (
	// A seed with more than manyMembers sends its table to one newcomer in tablePause, after a burst of tableBurst.
	tablePause = time.Second
	tableBurst = 5
)

// TakesReferral reports whether this node offers to be referred when it joins. A node that has members does not,
// because it must tell the seed's cluster about them. Nor does a node with an Identity, because the answer to an
// empty table has no keys.
func (c *Core) TakesReferral() bool { return c.table.len() == 1 && !c.p.Identity.On }

// Refer returns the answer to a newcomer that has offered to be referred. If Sync.Kind is zero, the
// newcomer gets the table.
func (c *Core) Refer(now time.Time) (out Turn) {
	if c.table.live() <= manyMembers || c.self == nil || c.tablesSent.Take(now, tablePause, (tableBurst-1)*tablePause) {
		return out
	}
	// A member that has only just joined may not have its own table yet. Refer ignores Selection.Preferred,
	// because that member would get all newcomers.
	settled := c.table.pick(1, c.rng, func(m *member) bool {
		return c.isPartner(now, m) && c.selection.allows(m) && c.table.stateAge(now, m) >= c.p.ProbeInterval
	})
	if len(settled) == 0 {
		return out
	}
	return Turn{
		Sync:    wire.Sync{Kind: wire.SyncReferral, Members: c.viewSize()},
		Entries: []Entry{{c.self.node, c.self.incarnation}, {settled[0].node, settled[0].incarnation}},
		Cluster: c.cluster,
	}
}

// Referral is what a seed has answered.
type Referral struct {
	Seed, Member Endpoint
	members      int    // how many the seed has
	incarnation  uint32 // of the seed
}

// ReadReferral reads a seed's answer. The only error is wire.ErrSync.
func (c *Core) ReadReferral(in *wire.Sync, states []wire.NodeState) (r Referral, err error) {
	if in.Kind != wire.SyncReferral || len(states) != 2 {
		return r, wire.ErrSync
	}
	r = Referral{c.endpointOf(&states[0]), c.endpointOf(&states[1]), int(min(in.Members, maxMembers)), states[0].Incarnation}
	if !r.Seed.Addr.IsValid() || !r.Member.Addr.IsValid() {
		return r, wire.ErrSync
	}
	return r, nil
}

// Serves reports whether the table of r.Member can replace that of the seed. The member may have restarted, or
// its address may belong to another cluster by now. The seed must be alive there and up to date, because the newcomer
// learns of it only from that table. states may be a part of the table, and entries is the length of all of it.
func (c *Core) Serves(r Referral, entries int, states []wire.NodeState) bool {
	return entries >= r.members/2 && slices.ContainsFunc(states, func(s wire.NodeState) bool {
		return string(s.Name) == r.Seed.Name && c.endpointOf(&s) == r.Seed && State(s.State) == Alive && s.Incarnation >= r.incarnation
	})
}

func (c *Core) endpointOf(s *wire.NodeState) Endpoint {
	return Endpoint{Addr: addrPort(s.Addr, c.portOf(s.Port)), Name: string(s.Name)}
}
