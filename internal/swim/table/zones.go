package table

import (
	"math/rand/v2"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
)

// zone is a hash of the name of a zone, or 0 for none. The names are not stored, because their list
// would grow with each zone that any member claims. Two zones with the same hash are treated as
// one.
type zone uint16

// staleZone is a flag in an entry of zones.of: the member's record has changed, so its zone must be
// determined again.
const staleZone zone = 1 << 15

func zoneNamed(name string) zone {
	if name == "" {
		return 0
	}
	return 1 + zone(ShortRank(name)%uint32(staleZone-1))
}

// zones holds the zones of the members of a table.
type zones struct {
	of    []zone   // by index; new members have no entry until TakeUnzoned returns them
	stale int      // how many entries in zones.of have staleZone set
	own   zone     // the zone of this node
	near  []uint32 // its zone's alive and suspect members, by name hash; empty if own is 0
}

// at returns the zone of the member at an index.
func (z *zones) at(index uint32) zone {
	if int(index) >= len(z.of) {
		return 0
	}
	return z.of[index] &^ staleZone
}

// isNear reports whether the member at an index is alive or suspect, and in this node's zone.
func (t *Table) isNear(index uint32) bool {
	z := t.zones
	return z.own != 0 && z.at(index) == z.own && !t.all[index].Gone()
}

// updateNear adds the member at an index to the list of this node's zone, or removes it, as needed.
func (t *Table) updateNear(index uint32) {
	z := t.zones
	switch i, listed := t.search(z.near, t.all[index]); {
	case listed == t.isNear(index):
	case listed:
		z.near = slices.Delete(z.near, i, i+1)
	default:
		z.near = slices.Insert(z.near, i, index)
	}
}

// findNear lists the alive and suspect members of this node's zone from scratch.
func (t *Table) findNear() (near []uint32) {
	for _, index := range t.byRank() {
		if t.isNear(index) {
			near = append(near, index)
		}
	}
	return near
}

// rezone is called when m has a new record. If m's zone may have changed, it marks m for
// TakeUnzoned. m keeps its old zone until SetZone is called.
func (t *Table) rezone(m *Member, was *swim.Record) {
	z := t.zones
	n := m.node
	index := t.names.indexOf(m, t.all)
	if int(index) >= len(z.of) {
		return
	}
	if z.of[index]&staleZone == 0 && zoneMayDiffer(n, was) {
		z.of[index] |= staleZone
		z.stale++
	}
	if n.Gone() != was.Gone() {
		t.updateNear(index)
	}
}

// zoneMayDiffer reports whether two records of a member differ in their address or their metadata.
func zoneMayDiffer(a, b *swim.Record) bool {
	return a.Port != b.Port || !a.Addr.Equal(b.Addr) || !slices.Equal(a.Meta, b.Meta)
}

// renumber moves the entries to the indexes that RemoveGone has given the members. numbers maps
// each old index + 1 to the new index + 1, or to 0 for a removed member.
func (z *zones) renumber(numbers []uint32) {
	kept := z.of[:0]
	for index, entry := range z.of {
		if numbers[index+1] != 0 {
			kept = append(kept, entry)
		} else if entry&staleZone != 0 {
			z.stale--
		}
	}
	z.of = kept
	for i, index := range z.near {
		z.near[i] = numbers[index+1] - 1
	}
}

// TakeUnzoned returns up to limit members whose zone the caller must determine and pass to SetZone.
// These are the members that are new, or have changed their address or metadata. Before the first
// call, the table spends no memory on zones.
func (t *Table) TakeUnzoned(limit int) (nodes []*swim.Node) {
	if t.zones == nil {
		t.zones = new(zones)
	}
	z := t.zones
	for index := 0; z.stale > 0 && len(nodes) < limit; index++ {
		if z.of[index]&staleZone != 0 {
			z.of[index] &^= staleZone
			z.stale--
			nodes = append(nodes, &t.all[index].node.Node)
		}
	}
	for z.of = swim.Reserved(z.of, t.Len()); len(z.of) < t.Len() && len(nodes) < limit; z.of = append(z.of, 0) {
		nodes = append(nodes, &t.all[len(z.of)].node.Node)
	}
	return nodes
}

// SetZone sets the zone of a member that TakeUnzoned has returned. An empty zoneName means none.
// self is this node.
func (t *Table) SetZone(member, zoneName string, self *Member) {
	z := t.zones
	m := t.Peek(member)
	if m == nil {
		return // the member has been reaped meanwhile
	}
	index := t.names.indexOf(m, t.all)
	to := zoneNamed(zoneName)
	if int(index) >= len(z.of) || z.at(index) == to {
		return
	}
	z.of[index] = z.of[index]&staleZone | to
	if m == self {
		z.own = to
		z.near = t.findNear()
	} else {
		t.updateNear(index)
	}
}

// Zoned reports whether the table tracks zones, which it does from the first TakeUnzoned on.
func (t *Table) Zoned() bool { return t.zones != nil }

// Zones returns whether this node has a zone, and how many alive or suspect members have none.
func (t *Table) Zones() (own bool, without int) {
	for index := range uint32(len(t.zones.of)) {
		if t.zones.at(index) == 0 && !t.all[index].Gone() {
			without++
		}
	}
	return t.zones.own != 0, without
}

// Near returns how many members in this node's zone are alive or suspect.
func (t *Table) Near() int {
	if t.zones == nil {
		return 0
	}
	return len(t.zones.near)
}

// NearAt returns the i-th alive or suspect member in this node's zone, ordered by name hash. The
// caller must call Own before it changes or keeps the result.
func (t *Table) NearAt(i int) *Member { return t.all[t.zones.near[i]] }

// NearAfter is like PresentAfter, but counts only the members in this node's zone.
func (t *Table) NearAfter(m *Member, distance int) *Member {
	i, listed := t.search(t.zones.near, m)
	if !listed { // m is gone
		i--
	}
	return t.Own(t.NearAt((i + distance) % t.Near()))
}

// PickInThirdZone returns a random eligible member that is neither in the zone of this node nor in
// that of other. It returns nil if these two share a zone, or if it finds no such member in the
// given number of tries. The caller must call Own before it changes or keeps the result.
func (t *Table) PickInThirdZone(other *Member, tries int, rng *rand.Rand, eligible func(*Member) bool) *Member {
	z := t.zones
	if z == nil || z.own == 0 || other.Gone() { // a gone member may be reaped, and have no index
		return nil
	}
	theirs := z.at(t.names.indexOf(other, t.all))
	if theirs == 0 || theirs == z.own {
		return nil
	}
	for range tries {
		index := uint32(rng.IntN(t.Len()))
		in := z.at(index)
		inThirdZone := in != 0 && in != z.own && in != theirs
		if m := t.all[index]; inThirdZone && eligible(m) {
			return m
		}
	}
	return nil
}
