package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Condition is the protocol's part of the status that a node shows to users.
type Condition struct {
	Refused, Leaving bool
	NameOwner        *swim.Node

	ProbeInterval      time.Duration
	Isolated, Doubtful bool
	OnlyStreams        bool // most probes are answered only over TCP
	// Unlisted is set if several members in a row have answered that they do not list this node.
	Unlisted bool
	Loss     wire.LossReport // this node's measured packet loss, or zero

	// Listed says for each address in the program's list of seeds whether a member is reached
	// there.
	Listed   map[netip.AddrPort]bool
	NoSeed   bool
	OnlySeed bool // this node is alone, and is its own only seed
	HasLost  bool // this node is alone and tries to reconnect to a failed member

	SeedsCutOff     bool             // the seeds seem to be on the other side of a partition
	OnOtherNetworks []netip.AddrPort // seeds in an address family or scope that no member uses

	Witnessing swim.Witnessing
	Zoning     swim.Zoning
}

// Condition returns the current status of the protocol, without changing any state.
func (c *Core) Condition(now time.Time) Condition {
	return Condition{
		Refused: c.self == nil, Leaving: c.leaving, NameOwner: c.NameOwner(), ProbeInterval: c.p.ProbeInterval,
		Isolated: c.health.Isolated(), Doubtful: c.Doubtful(now), OnlyStreams: c.health.MostAnswersUseStreams(), Unlisted: c.health.Unlisted(),
		NoSeed: c.heal.NoSeed(), Listed: c.heal.Listed(), Witnessing: c.Witnessing(now), Zoning: c.Zoning(),
		Loss: c.loss.Own(now), OnlySeed: c.IsOnlySeed(), HasLost: c.Alone() && len(c.LostNames()) > 0,
		SeedsCutOff: c.heal.SeedsCutOff(now), OnOtherNetworks: c.heal.OnOtherNetworks(),
	}
}

// IsOnlySeed reports whether this node is a cluster of one by design: it is alone, and all its seed
// addresses lead to itself.
func (c *Core) IsOnlySeed() bool { return c.Alone() && c.heal.OnlyOwnSeeds() }

// recordOwnDeath remembers for Explain that a member has declared this node dead, once for each
// incarnation. That includes incarnations already refuted: after a pause, this node may refute the
// suspect message just before it reads the dead message.
func (c *Core) recordOwnDeath(now time.Time, incarnation uint32, from string) {
	known := func(e swim.Evidence) bool { return e.Kind == swim.EvidenceDeclared && uint32(e.N) == incarnation }
	byAnotherMember := from != c.p.Name && len(from) <= swim.MaxNameLen
	if !c.leaving && byAnotherMember && !slices.ContainsFunc(historyOf(c.self).evidence, known) {
		c.recordEvidence(now, c.self, swim.Evidence{Kind: swim.EvidenceDeclared, From: from, N: int(incarnation)})
	}
}

// Reachable returns the member with that name if it is expected to answer over both UDP and TCP.
// Otherwise it returns nil.
func (c *Core) Reachable(now time.Time, name string) *swim.Node {
	if m := c.table.Named(name); m != nil && c.shouldAnswer(now, m) {
		return &m.Record().Node
	}
	return nil
}

// ReachableBesides returns up to n random members, except the named one, that are expected to
// answer over both UDP and TCP.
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
