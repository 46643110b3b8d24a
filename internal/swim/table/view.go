package table

import (
	"slices"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/wire"
)

// The view of a node is the set of members that it lists as alive or suspect. Two views are equal
// even if only one of them suspects a member. In the sketch of a view, each member is one element
// of 64 bits:
//
//	upper 32 bits of RankOf(name) | 29 bits of a hash of the record | 3 flags
//
// The upper half is Member.rank. It lets a node find the member of an element without reading its
// whole table, even if it has another record of that member, or knows that the member is gone.

// flagBits masks the bits of a member's 64-bit hash that hold FlagSeal2, FlagWires and FlagShort.
// Syncs compare these flags in order to restore them, because hashicorp/memberlist drops them. Do
// not add a flag, or old and new versions would never find their member lists equal.
const flagBits = 7

func (m *Member) element() uint64 {
	n := m.node
	rank := RankOf(n.Name)
	ip := n.AddrPort().Addr().As16()
	h := hashBytes(hashBytes(rank, ip[:]), n.Vsn())
	h = sketch.Mix(h) ^ uint64(m.incarnation)<<32 ^ uint64(n.Port)<<16
	h = sketch.Mix(hashBytes(sketch.Mix(h), n.Meta)) >> 32
	return rank&^(1<<32-1) | h&^flagBits | uint64(n.Flags&1|n.Flags>>4&6)
}

// hashBytes continues an FNV-1a hash.
func hashBytes(h uint64, b []byte) uint64 {
	for _, x := range b {
		h = (h ^ uint64(x)) * 1099511628211
	}
	return h
}

// Syncs compare member lists by a summary whose units are called symbols (package sketch). A table
// of keepSketchFrom members or more caches it, and updates it with each change. The cached length
// is rounded up to 1, defaultSymbols or wire.MaxSymbols, so that it is seldom rebuilt. A smaller
// table caches one symbol, and recomputes the others in 50 µs at most.
const (
	keepSketchFrom = 256
	defaultSymbols = 256
)

// Symbols returns a summary of the alive and suspect members, n symbols long, from which a peer can
// work out how its list differs. The result is valid until the table changes.
func (t *Table) Symbols(n int) sketch.Sketch {
	if n <= len(t.sketch) {
		return t.sketch[:n]
	}
	switch {
	case n == 1:
		t.KeepSymbols(1)
	case t.Len() < keepSketchFrom:
		return t.newSketch(n)
	case n <= defaultSymbols:
		t.KeepSymbols(defaultSymbols)
	default:
		t.KeepSymbols(wire.MaxSymbols)
	}
	return t.sketch[:n]
}

// KeepSymbols caches a summary of the member list, n symbols long, and keeps it up to date.
func (t *Table) KeepSymbols(n int) { t.sketch = t.newSketch(n) }

func (t *Table) newSketch(n int) sketch.Sketch {
	s := make(sketch.Sketch, n)
	for _, m := range t.all {
		if !m.Gone() {
			s.Add(m.element())
		}
	}
	return s
}

// TrimSketch saves memory by cutting the cached summary of the member list to its default length. A
// longer one is needed only to sync with a peer whose list is very different.
func (t *Table) TrimSketch() {
	if len(t.sketch) > defaultSymbols {
		t.sketch = slices.Clone(t.sketch[:defaultSymbols])
	}
}

// leaveView removes m from the cached summary of the member list. Call it before m changes, and
// enterView afterwards.
func (t *Table) leaveView(m *Member) {
	if t.sketch != nil && !m.Gone() {
		t.sketch.Remove(m.element())
	}
}

func (t *Table) enterView(m *Member) {
	if t.sketch != nil && !m.Gone() {
		t.sketch.Add(m.element())
	}
}

// SetIncarnation changes the incarnation of m.
func (t *Table) SetIncarnation(m *Member, incarnation uint32) {
	if incarnation != m.incarnation {
		t.leaveView(m)
		m.incarnation = incarnation
		t.enterView(m)
	}
}

// ViewHash returns a hash of the alive and suspect members, for users. It leaves out the members'
// feature flags. In a cluster of mixed versions, these can differ for minutes between nodes that
// agree on all that users see.
func (t *Table) ViewHash() uint64 { return sketch.Mix(t.Symbols(1)[0].Sum &^ flagBits) }

// Checksum returns a 32-bit XOR of the hashes of the alive and suspect members, without their
// feature flags. It is never 0.
func (t *Table) Checksum() uint32 {
	sum := t.Symbols(1)[0].Sum
	return uint32(sum>>32^sum) | flagBits
}

// Fingerprint returns a hash of the alive and suspect members, with their feature flags. Sum alone
// would not do: it is an XOR, so the same flag change in two members cancels out.
func (t *Table) Fingerprint() uint64 {
	all := t.Symbols(1)[0]
	return all.Sum ^ uint64(all.Check)<<32
}
