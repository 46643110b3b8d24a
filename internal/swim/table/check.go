package table

import (
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Check adds a violation to broken for each invariant of the table that does not hold.
func (t *Table) Check(broken *swim.Violations) {
	counts := t.checkMembers(broken)
	t.checkGone(broken, counts)
	t.checkIndexes(broken)
	t.checkZones(broken)
}

// checkMembers checks each member, and returns how many it has found in each state.
func (t *Table) checkMembers(broken *swim.Violations) (counts [4]int) {
	for _, m := range t.all {
		n := m.node
		counts[n.State]++
		if t.names.find(wire.Bytes(n.Name), t.all) != m {
			broken.Add("%q is in the table and is not found by its name", n.Name)
		}
		if len(n.Name) > swim.MaxNameLen || len(n.Meta) > swim.MaxMeta {
			broken.Add("a name of %d bytes, metadata of %d", len(n.Name), len(n.Meta))
		}
		if !n.AddrPort().IsValid() {
			broken.Add("%q has no valid address", n.Name)
		}
	}
	if counts != t.counts {
		broken.Add("the table has %v members by state, and counts %v", counts, t.counts)
	}
	return counts
}

// checkGone checks the list of the members that are gone. counts is from checkMembers.
func (t *Table) checkGone(broken *swim.Violations, counts [4]int) {
	if len(t.gone) != len(t.all)-t.Live() {
		broken.Add("%d members are listed as gone, of %v by state", len(t.gone), counts)
	}
	for i, index := range t.gone {
		m := t.all[index]
		outOfOrder := i > 0 && compareRanks(t.all[t.gone[i-1]], m) >= 0
		if !m.Gone() || outOfOrder {
			broken.Add("%q is wrong in the list of members that are gone", m.Name())
		}
	}
}

// checkIndexes checks that the name index, the sorted order and the cached summary match the
// members.
func (t *Table) checkIndexes(broken *swim.Violations) {
	names := 0
	for _, slot := range t.names.slots {
		if slot != 0 {
			names++
		}
	}
	if names != len(t.all) {
		broken.Add("%d names for %d members", names, len(t.all))
	}
	if len(t.ranked) != len(t.all) {
		broken.Add("%d ranks for %d members", len(t.ranked), len(t.all))
	}
	if t.sketch != nil && t.sketch[0] != t.newSketch(1)[0] {
		broken.Add("the sketch is not that of the table")
	}
}

func (t *Table) checkZones(broken *swim.Violations) {
	z := t.zones
	if z == nil {
		return
	}
	stale := 0
	for _, entry := range z.of {
		stale += int(entry / staleZone)
	}
	if len(z.of) > len(t.all) || stale != z.stale {
		broken.Add("zones of %d members for %d, of which %d are stale and %d counted", len(z.of), len(t.all), stale, z.stale)
	}
	if want := t.findNear(); !slices.Equal(z.near, want) {
		broken.Add("the own zone has the indexes %v, and lists %v", want, z.near)
	}
}
