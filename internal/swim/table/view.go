package table

import (
	"slices"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/wire"
)

// The view of a node is the set of members that are alive or suspect there. A suspicion is no difference
// between two views. For a sketch, each member is one element of 64 bits:
//
//	upper 32 bits of RankOf(name) | 29 bits of a hash of the record | 3 flags
//
// The upper half is Member.rank. It lets a node find the member of an element without reading its table,
// also if it has another record of that member, or knows that the member is gone.

// flagBits are the bits of an element that hold the flags 1, 32 and 64. v0.7.0 loses flags, and comparisons must
// bring them back. A later flag must stay out, or old and new members would never find their views equal.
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

// A table of keepSketchFrom members or more keeps the symbols that were asked for, and updates them with each
// change. It rounds their number up to 1, defaultSymbols or wire.MaxSymbols, so that it seldom reads all members. A
// smaller table keeps only the first symbol, and makes the others anew each time, in 50 µs at most.
const (
	keepSketchFrom = 256
	defaultSymbols = 256
)

// Symbols returns the first n symbols of the view. They are valid until the table changes.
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

// KeepSymbols makes the table update its first n symbols with each change.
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

// TrimSketch frees the symbols that only a large difference needs.
func (t *Table) TrimSketch() {
	if len(t.sketch) > defaultSymbols {
		t.sketch = slices.Clone(t.sketch[:defaultSymbols])
	}
}

// leaveView must be called before m changes, and enterView afterwards.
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

// ViewHash returns a hash of the view for users. It leaves the flags out, because in a mixed cluster
// these can differ for minutes between nodes that agree on all that users see.
func (t *Table) ViewHash() uint64 { return sketch.Mix(t.Symbols(1)[0].Sum &^ flagBits) }

// Checksum returns the XOR of the view's elements in 32 bits, without the flags. It is never 0.
func (t *Table) Checksum() uint32 {
	sum := t.Symbols(1)[0].Sum
	return uint32(sum>>32^sum) | flagBits
}

// Fingerprint returns a hash of the view with the flags. It includes the symbol's Check, because two equal
// changes of flags cancel out in Sum.
func (t *Table) Fingerprint() uint64 {
	all := t.Symbols(1)[0]
	return all.Sum ^ uint64(all.Check)<<32
}
