package swim

import (
	"slices"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/wire"
)

// The view of a node is the set of members that are alive or suspect there. A suspicion is no difference
// between two views. For a sketch, each member is one element of 64 bits:
//
//	upper 32 bits of rankOf(name) | hash of name, incarnation, address, port, versions, flags and metadata
//
// The upper half lets a node find the member of an element without reading its table, also if it has
// another record of that member, or knows that the member is gone.

// viewFlags are the flags that belong to an element, because v0.7.0 loses them and push/pulls bring them
// back. A later flag must stay out, or old and new members would never find their views equal.
const viewFlags = 1 | 32 | 64

func (m *member) element() uint64 {
	n := m.node
	rank := rankOf(n.Name)
	ip := addrPort(n.Addr, n.Port).Addr().As16()
	h := hashBytes(hashBytes(rank, ip[:]), n.vsn())
	h = sketch.Mix(h) ^ uint64(m.incarnation)<<32 ^ uint64(n.Port)<<16 ^ uint64(n.flags&viewFlags)
	return rank&^(1<<32-1) | sketch.Mix(hashBytes(sketch.Mix(h), n.Meta))>>32
}

// hashBytes continues an FNV-1a hash.
func hashBytes(h uint64, b []byte) uint64 {
	for _, x := range b {
		h = (h ^ uint64(x)) * 1099511628211
	}
	return h
}

// A table of keepSketchFrom members or more keeps the symbols that were asked for, and updates them with each
// change. It keeps one, usualSymbols or wire.MaxSymbols, so that it seldom reads all members. A smaller table makes
// its symbols anew each time, in 50 µs at most.
const (
	keepSketchFrom = 256
	usualSymbols   = 256
)

// symbols returns the first n symbols of the view. They are valid until the table changes.
func (t *memberTable) symbols(n int) sketch.Sketch {
	if n <= len(t.sketch) {
		return t.sketch[:n]
	}
	switch {
	case t.len() < keepSketchFrom:
		return t.newSketch(n)
	case n == 1:
		t.sketch = t.newSketch(1)
	case n <= usualSymbols:
		t.sketch = t.newSketch(usualSymbols)
	default:
		t.sketch = t.newSketch(wire.MaxSymbols)
	}
	return t.sketch[:n]
}

func (t *memberTable) newSketch(n int) sketch.Sketch {
	s := make(sketch.Sketch, n)
	for _, m := range t.all {
		if !m.gone() {
			s.Add(m.element())
		}
	}
	return s
}

// trimSketch frees the symbols that only a large difference needs.
func (t *memberTable) trimSketch() {
	if len(t.sketch) > usualSymbols {
		t.sketch = slices.Clone(t.sketch[:usualSymbols])
	}
}

// leaveView must be called before m changes, and enterView afterwards.
func (t *memberTable) leaveView(m *member) {
	if t.sketch != nil && !m.gone() {
		t.sketch.Remove(m.element())
	}
}

func (t *memberTable) enterView(m *member) {
	if t.sketch != nil && !m.gone() {
		t.sketch.Add(m.element())
	}
}

func (t *memberTable) setIncarnation(m *member, incarnation uint32) {
	if incarnation != m.incarnation {
		t.leaveView(m)
		m.incarnation = incarnation
		t.enterView(m)
	}
}

// ViewHash returns a hash of the view: the sum of its first symbol.
func (c *Core) ViewHash() uint64 { return c.table.symbols(1)[0].Sum }
