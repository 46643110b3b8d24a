package swim

import (
	"fmt"
	"slices"
	"time"
)

// The program may say in which zone each member is. Then two of three packets of gossip, and two of three
// push/pulls, stay in the zone of this node. The third goes to any member, as if there were no zones:
//
//	transmission   0         1        2         3        4         5        6 ...
//	target         pattern   random   pattern   pattern  pattern   random   pattern
//	among          all       zone     zone      all      zone      zone     all
//
// The first transmission follows the pattern through all members. So news also reaches a member that is alone in
// its zone, or about whose zone the nodes disagree. Transmission 3 follows a pattern through all members too,
// because the first one may travel with a ping or an ack, and then misses its target in the pattern.
//
// Probes ignore zones, because a zone that fails as a whole must be found from outside. But one helper of a probe
// is from a third zone, so that a cut between two zones does not look like a crash.

// zone is a hash of the name of a zone, or 0 for none. A list of names would grow with each zone that a member claims.
// Two zones with the same hash count as one.
type zone uint16

// staleZone is set in an entry of zones.of while the member has a record that the shell has not seen.
const staleZone zone = 1 << 15

func zoneNamed(name string) zone {
	if name == "" {
		return 0
	}
	return 1 + zone(shortRank(name)%uint32(staleZone-1))
}

const (
	// One of anywhereEvery packets or push/pulls goes to any member.
	anywhereEvery = 3

	// smallestZone is how many members the zone of this node must have to be preferred. In a smaller one,
	// the same members would get the same news again and again.
	smallestZone = 5

	// nearTries is how many members of its zone this node tries for one target.
	nearTries = 4

	// helperTries is how many members this node tries for a helper in a third zone. With three equal zones
	// it finds none in two of a million probes. More tries would overload a small third zone.
	helperTries = 32
)

// zones holds the zones of the members of a table.
type zones struct {
	of    []zone   // by place; newcomers have no entry until TakeUnzoned returns them
	stale int      // how many entries of the field above have staleZone
	own   zone     // of this node
	near  []uint32 // the members in that zone that are alive or suspect, in the order of ranks; empty if own is 0
}

// at returns the zone of the member at a place.
func (z *zones) at(place uint32) zone {
	if int(place) >= len(z.of) {
		return 0
	}
	return z.of[place] &^ staleZone
}

// isNear reports whether the member at a place belongs in zones.near.
func (t *memberTable) isNear(place uint32) bool {
	z := t.zones
	return z.own != 0 && z.at(place) == z.own && !t.all[place].gone()
}

// updateNear adds the member at a place to zones.near, or removes it.
func (t *memberTable) updateNear(place uint32) {
	z := t.zones
	switch i, listed := t.search(z.near, t.all[place]); {
	case listed == t.isNear(place):
	case listed:
		z.near = slices.Delete(z.near, i, i+1)
	default:
		z.near = slices.Insert(z.near, i, place)
	}
}

// findNear returns what zones.near must be.
func (t *memberTable) findNear() (near []uint32) {
	for _, place := range t.byRank() {
		if t.isNear(place) {
			near = append(near, place)
		}
	}
	return near
}

// rezone handles a new record of m. m keeps its zone until the shell names another one.
func (t *memberTable) rezone(m *member, was *Record) {
	z, n, place := t.zones, m.node, t.names.placeOf(m, t.all)
	if int(place) >= len(z.of) {
		return
	}
	if z.of[place]&staleZone == 0 && (n.Port != was.Port || !n.Addr.Equal(was.Addr) || !slices.Equal(n.Meta, was.Meta)) {
		z.of[place] |= staleZone
		z.stale++
	}
	if n.gone() != was.gone() {
		t.updateNear(place)
	}
}

// renumber moves the entries to the places that removeGone has given the members. For numbers see there.
func (z *zones) renumber(numbers []uint32) {
	kept := z.of[:0]
	for place, entry := range z.of {
		if numbers[place+1] != 0 {
			kept = append(kept, entry)
		} else if entry&staleZone != 0 {
			z.stale--
		}
	}
	z.of = kept
	for i, place := range z.near {
		z.near[i] = numbers[place+1] - 1
	}
}

// TakeUnzoned returns members that are new, or have a new address or new metadata, since it last returned them.
// It returns limit members at most. The shell answers each with SetZone. Before the first call, the core spends
// no memory on zones.
func (c *Core) TakeUnzoned(limit int) (nodes []*Node) {
	t := &c.table
	if t.zones == nil {
		t.zones = new(zones)
	}
	z := t.zones
	for place := 0; z.stale > 0 && len(nodes) < limit; place++ {
		if z.of[place]&staleZone != 0 {
			z.of[place] &^= staleZone
			z.stale--
			nodes = append(nodes, &t.all[place].node.Node)
		}
	}
	for z.of = reserved(z.of, t.len()); len(z.of) < t.len() && len(nodes) < limit; z.of = append(z.of, 0) {
		nodes = append(nodes, &t.all[len(z.of)].node.Node)
	}
	return nodes
}

// SetZone says in which zone a member from TakeUnzoned is. An empty zoneName means none.
func (c *Core) SetZone(member, zoneName string) {
	t, z := &c.table, c.table.zones
	m := t.names.find([]byte(member), t.all)
	if m == nil {
		return // it has been reaped meanwhile
	}
	place, to := t.names.placeOf(m, t.all), zoneNamed(zoneName)
	if int(place) >= len(z.of) || z.at(place) == to {
		return
	}
	z.of[place] = z.of[place]&staleZone | to
	if m == c.self {
		z.own = to
		z.near = t.findNear()
	} else {
		t.updateNear(place)
	}
}

// Zoning says what effect the zones have. It is zero until the shell has asked for zones.
type Zoning struct {
	Preferred int    // members of this node's zone, itself included, if it prefers them
	Warning   string // why it does not, or how many members have no zone
}

// Zoning returns what effect the zones have now. A member that waits for SetZone has no zone.
func (c *Core) Zoning() Zoning {
	t, z := &c.table, c.table.zones
	switch {
	case z == nil:
		return Zoning{}
	case z.own == 0:
		return Zoning{Warning: "Zone has no effect: it returns no zone for this node"}
	case len(z.near) < smallestZone:
		return Zoning{Warning: fmt.Sprintf("its zone is too small to be preferred: it has %d of the %d members needed", len(z.near), smallestZone)}
	case c.nearMembers() == nil:
		return Zoning{Warning: "its zone is not preferred: NodeSelection comes first"}
	}
	zoning, without := Zoning{Preferred: len(z.near)}, 0
	for place := range uint32(len(z.of)) {
		if z.at(place) == 0 && !t.all[place].gone() {
			without++
		}
	}
	if without > 0 {
		zoning.Warning = fmt.Sprintf("Zone returns no zone for %d of the members", without)
	}
	return zoning
}

// nearMembers returns the places of the members that this node prefers, or nil if it prefers none. A
// NodeSelectionDelegate comes before zones.
func (c *Core) nearMembers() []uint32 {
	z := c.table.zones
	if z == nil || len(z.near) < smallestZone || c.selection.Pool != nil || c.selection.Preferred != "" {
		return nil
	}
	return z.near
}

// preferZone replaces random targets by eligible members of this node's zone, and returns the targets. It keeps
// targets[anywhere], and every anywhereEvery-th target after that one.
func (c *Core) preferZone(targets []*member, anywhere int, eligible func(*member) bool) []*member {
	near := c.nearMembers()
	for i := range targets {
		if near == nil || i%anywhereEvery == anywhere {
			continue
		}
		for range nearTries {
			m := c.table.all[near[c.rng.IntN(len(near))]]
			if at := slices.Index(targets, m); at == i || at < 0 && eligible(m) {
				targets[i] = c.table.own(m)
				break
			}
		}
	}
	return targets
}

// patternMember returns the member at the distance of one of the steps of the pattern: among all members for the
// first step and every anywhereEvery-th, and otherwise within the zone.
func (c *Core) patternMember(now time.Time, step, steps int) *member {
	t, near := &c.table, c.nearMembers()
	if near == nil || step%anywhereEvery == 0 {
		return t.presentAfter(c.self, patternDistance(now, step, steps, t.live()))
	}
	i, listed := t.search(near, c.self)
	if !listed { // this node has left
		i--
	}
	return t.own(t.all[near[(i+patternDistance(now, step, steps, len(near)))%len(near)]])
}

// preferThirdZone replaces the first of the random helpers by an eligible member that is neither in the zone of
// this node nor in that of the target. It changes nothing if these two are in the same zone.
func (c *Core) preferThirdZone(helpers []*member, target *member, eligible func(*member) bool) {
	t, z := &c.table, c.table.zones
	if z == nil || z.own == 0 || len(helpers) == 0 || target.gone() { // then it may have been reaped, and have no place
		return
	}
	theirs := z.at(t.names.placeOf(target, t.all))
	if theirs == 0 || theirs == z.own {
		return
	}
	for range helperTries {
		place := uint32(c.rng.IntN(t.len()))
		if m, in := t.all[place], z.at(place); in != 0 && in != z.own && in != theirs && eligible(m) {
			if !slices.Contains(helpers, m) {
				helpers[0] = t.own(m)
			}
			return
		}
	}
}
