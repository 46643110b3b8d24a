package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Condition is what the protocol contributes to the status of its node.
type Condition struct {
	Refused, Leaving bool
	NameOwner        *swim.Node

	ProbeInterval      time.Duration
	Isolated, Doubtful bool
	OnlyStreams        bool            // most probes are answered only over a stream
	Unlisted           bool            // several members in a row have answered that they do not list this node
	Loss               wire.LossReport // about this node, or zero

	Listed   map[netip.AddrPort]bool // the program's list of seeds, and whether no member is missing at each
	NoSeed   bool
	OnlySeed bool // see IsOnlySeed
	HasLost  bool // this node is alone, and searches for a failed member

	SeedsCutOff     bool             // see heal.Search.SeedsCutOff
	OnOtherNetworks []netip.AddrPort // see heal.Search.OnOtherNetworks

	Witnessing swim.Witnessing
	Zoning     swim.Zoning
}

// Condition changes nothing.
func (c *Core) Condition(now time.Time) Condition {
	return Condition{
		Refused: c.self == nil, Leaving: c.leaving, NameOwner: c.NameOwner(), ProbeInterval: c.p.ProbeInterval,
		Isolated: c.health.Isolated(), Doubtful: c.Doubtful(now), OnlyStreams: c.health.MostAnswersUseStreams(), Unlisted: c.health.Unlisted(),
		NoSeed: c.heal.NoSeed(), Listed: c.heal.Listed(), Witnessing: c.Witnessing(now), Zoning: c.Zoning(),
		Loss: c.loss.Own(now), OnlySeed: c.IsOnlySeed(), HasLost: c.Alone() && len(c.LostNames()) > 0,
		SeedsCutOff: c.heal.SeedsCutOff(now), OnOtherNetworks: c.heal.OnOtherNetworks(),
	}
}

// IsOnlySeed reports whether this node is alone, and each of its seeds stands for itself: a cluster of one.
func (c *Core) IsOnlySeed() bool { return c.Alone() && c.heal.OnlyOwnSeeds() }

// recordOwnDeath keeps for Explain that a member has declared this node dead, once for each incarnation. This node may
// have refuted already, if the suspicion waited in the same socket buffer.
func (c *Core) recordOwnDeath(now time.Time, incarnation uint32, from string) {
	known := func(e swim.Evidence) bool { return e.Kind == swim.EvidenceDeclared && uint32(e.N) == incarnation }
	byAnotherMember := from != c.p.Name && len(from) <= swim.MaxNameLen
	if !c.leaving && byAnotherMember && !slices.ContainsFunc(historyOf(c.self).evidence, known) {
		c.recordEvidence(now, c.self, swim.Evidence{Kind: swim.EvidenceDeclared, From: from, N: int(incarnation)})
	}
}

// Reachable returns the member with that name if it should answer both packets and streams, or else nil.
func (c *Core) Reachable(now time.Time, name string) *swim.Node {
	if m := c.table.Named(name); m != nil && c.shouldAnswer(now, m) {
		return &m.Record().Node
	}
	return nil
}

// ReachableBesides returns up to n other such members, at random.
func (c *Core) ReachableBesides(now time.Time, name string, n int) (some []*swim.Node) {
	for _, m := range c.choose(n, func(m *member) bool { return m.Name() != name && c.shouldAnswer(now, m) }) {
		some = append(some, &m.Record().Node)
	}
	return some
}

func (c *Core) shouldAnswer(now time.Time, m *member) bool {
	if c.leaving || c.health.Overloaded() {
		return false
	}
	return c.isUsablePeer(now, m) && c.p.PingsOverStream(&m.Record().Node)
}
