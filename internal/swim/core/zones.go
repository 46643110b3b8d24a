package core

import (
	"fmt"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
)

// The program may say in which zone each member is. Then two of three packets of gossip, and two of three
// push/pulls, stay in the zone of this node. The third goes to any member, as if there were no zones:
//
//	transmission   0         1        2         3        4         5        6 ...
//	target         pattern   random   pattern   pattern  pattern   random   pattern
//	among          all       zone     zone      all      zone      zone     all
//
// The first transmission follows the pattern through all members. So an update also reaches a member that is alone in
// its zone, or about whose zone the nodes disagree. Transmission 3 follows a pattern through all members too,
// because the first one may travel with a ping or an ack, and then misses its target in the pattern.
//
// Probes ignore zones, because a zone that fails as a whole must be found from outside. But one helper of a probe
// is from a third zone, so that a cut between two zones does not look like a crash.

const (
	// One of anywhereEvery packets or push/pulls goes to any member.
	anywhereEvery = 3

	// smallestZone is how many members the zone of this node must have to be preferred. In a smaller one,
	// the same members would get the same update again and again.
	smallestZone = 5

	// nearTries is how many members of its zone this node tries for one target.
	nearTries = 4

	// thirdZoneTries is how many members this node tries for a helper in a third zone. With three equal zones
	// it finds none in two of a million probes. More tries would overload a small third zone.
	// Among n members, one that claims a zone of its own is asked in about 35 of n indirect probes, instead of 3.
	thirdZoneTries = 32
)

// TakeUnzoned returns up to limit members whose zone the shell must name with SetZone.
func (c *Core) TakeUnzoned(limit int) []*swim.Node { return c.table.TakeUnzoned(limit) }

// SetZone says in which zone a member from TakeUnzoned is. An empty zoneName means none.
func (c *Core) SetZone(member, zoneName string) { c.table.SetZone(member, zoneName, c.self) }

// Zoning returns what effect the zones have now. A member that waits for SetZone has no zone.
func (c *Core) Zoning() swim.Zoning {
	if !c.table.Zoned() {
		return swim.Zoning{}
	}
	near := c.table.Near()
	switch own, without := c.table.Zones(); {
	case !own:
		return swim.Zoning{Warning: "Zone has no effect: it returns no zone for this node", Missing: true}
	case near < smallestZone:
		return swim.Zoning{Warning: fmt.Sprintf("its zone is too small to be preferred: it has %d of the %d members needed", near, smallestZone)}
	case !c.prefersZone():
		return swim.Zoning{Warning: "its zone is not preferred: NodeSelection comes first"}
	case without > 0:
		return swim.Zoning{Preferred: near, Warning: fmt.Sprintf("Zone returns no zone for %d of the members", without)}
	}
	return swim.Zoning{Preferred: near}
}

// prefersZone reports whether this node prefers the members of its zone. A NodeSelectionDelegate comes before zones.
func (c *Core) prefersZone() bool {
	return c.table.Near() >= smallestZone && c.selection.Pool == nil && c.selection.Preferred == ""
}

// preferZone replaces random targets by eligible members of this node's zone, and returns the targets. It keeps
// targets[anywhere], and every anywhereEvery-th target after that one.
func (c *Core) preferZone(targets []*member, anywhere int, eligible func(*member) bool) []*member {
	for i := range targets {
		if !c.prefersZone() || i%anywhereEvery == anywhere {
			continue
		}
		for range nearTries {
			m := c.table.NearAt(c.rng.IntN(c.table.Near()))
			at := slices.Index(targets, m)
			inPlace := at == i
			unused := at < 0
			if inPlace || (unused && eligible(m)) {
				targets[i] = c.table.Own(m)
				break
			}
		}
	}
	return targets
}

// patternMember returns the member at the distance of one of the steps of the pattern: among all members for the
// first step and every anywhereEvery-th, and otherwise within the zone.
func (c *Core) patternMember(step int, distance func(members int) int) *member {
	t := &c.table
	if !c.prefersZone() || step%anywhereEvery == 0 {
		return t.PresentAfter(c.self, distance(t.Live()))
	}
	return t.NearAfter(c.self, distance(t.Near()))
}

// preferThirdZone replaces the first of the random helpers by an eligible member that is neither in the zone of
// this node nor in that of the target. It changes nothing if these two are in the same zone.
func (c *Core) preferThirdZone(peers []*member, target *member, eligible func(*member) bool) {
	if len(peers) == 0 {
		return
	}
	if m := c.table.PickInThirdZone(target, thirdZoneTries, c.rng, eligible); m != nil && !slices.Contains(peers, m) {
		peers[0] = c.table.Own(m)
	}
}
