package core

import (
	"fmt"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
)

// The program may say in which zone each member is. To save traffic between zones, two of three
// gossip packets and push/pulls then stay in this node's zone. The third goes to any member.
// "pattern" is the choice of patternTarget:
//
//	transmission   0         1        2         3        4         5        6 ...
//	target         pattern   random   pattern   pattern  pattern   random   pattern
//	among          all       zone     zone      all      zone      zone     all
//
// The first transmission follows the pattern across all members. So an update also reaches a member
// that is alone in its zone, or about whose zone the nodes disagree. Transmission 3 does the same,
// because the first one may be piggybacked on a ping or an ack, and then misses its target in the
// pattern.
//
// Probes ignore zones, because the failure of a whole zone must be detected from outside. But one
// indirect ping goes through a third zone, so that a cut between two zones does not look like a
// crash.

const (
	// One in anywhereEvery packets or push/pulls goes to a member of any zone.
	anywhereEvery = 3

	// smallestZone is how many members the zone of this node must have to be preferred. In a
	// smaller one, the same members would get the same update again and again.
	smallestZone = 5

	// nearTries is how many random members of its own zone this node tries in order to find one
	// eligible target.
	nearTries = 4

	// thirdZoneTries is how many random members are tried to find an indirect-ping peer outside
	// both this node's zone and the target's. With three equal zones, the search fails twice in a
	// million probes. More tries would overload a small third zone: among n members, one that is
	// alone in its zone is already asked in about 35 of n indirect probes, instead of 3.
	thirdZoneTries = 32
)

// TakeUnzoned returns up to limit members whose zone is not known yet. The shell must call SetZone
// for each.
func (c *Core) TakeUnzoned(limit int) []*swim.Node { return c.table.TakeUnzoned(limit) }

// SetZone sets the zone of a member from TakeUnzoned. An empty zoneName means no zone.
func (c *Core) SetZone(member, zoneName string) { c.table.SetZone(member, zoneName, c.self) }

// Zoning reports whether this node prefers its zone, and if not, why. A member that waits for
// SetZone has no zone.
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

// prefersZone reports whether this node prefers the members of its zone. A NodeSelectionDelegate
// overrides zones.
func (c *Core) prefersZone() bool {
	return c.table.Near() >= smallestZone && c.selection.Pool == nil && c.selection.Preferred == ""
}

// preferZone replaces random targets with eligible members of this node's zone, and returns the
// targets. So that some traffic reaches other zones, it keeps one in anywhereEvery, starting at the
// index anywhere.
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

// patternMember picks a gossip target at the given distance after this node, in the order of name
// hashes. Step 0 and every anywhereEvery-th step count among all members. Other steps count only
// within this node's zone.
func (c *Core) patternMember(step int, distance func(members int) int) *member {
	t := &c.table
	if !c.prefersZone() || step%anywhereEvery == 0 {
		return t.PresentAfter(c.self, distance(t.Live()))
	}
	return t.NearAfter(c.self, distance(t.Near()))
}

// preferThirdZone replaces the first of the indirect-ping peers with an eligible member that is in
// neither this node's zone nor the target's. It changes nothing if this node and the target are in
// the same zone.
func (c *Core) preferThirdZone(peers []*member, target *member, eligible func(*member) bool) {
	if len(peers) == 0 {
		return
	}
	if m := c.table.PickInThirdZone(target, thirdZoneTries, c.rng, eligible); m != nil && !slices.Contains(peers, m) {
		peers[0] = c.table.Own(m)
	}
}
