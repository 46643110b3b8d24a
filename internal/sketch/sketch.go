// Package sketch finds the difference between two large sets from a few bytes for each element in
// which they differ. It is the rateless invertible Bloom lookup table of Yang, Gilad and Alizadeh
// (SIGCOMM 2024).
//
// A sketch is a row of symbols. Symbol i holds each element with the probability 1/(1+i/2). The
// value of an element alone decides which symbols hold it. So symbol 0 holds the whole set, and the
// beginning of a sketch is a sketch too:
//
//	symbol      0     1     2     3     4
//	elements    abcd  abd   bc    d     a
//
// If one sketch is subtracted from another, the common elements cancel out. A symbol with a single
// element then shows that element. Taking it out of its other symbols leaves more symbols with a
// single element, and so on.
//
// Members exchange symbols, so every number in this package is part of the protocol.
package sketch

import "math"

// Symbol is one cell of a sketch. It combines some of the elements.
type Symbol struct {
	Sum   uint64 // XOR of the elements
	Check uint32 // XOR of their checksums
	// Count is the number of elements, modulo 2^16. In a difference, each subtracted element counts
	// as -1.
	Count int16
}

// Sketch is the first len(s) symbols of a set. All zeros represent the empty set.
type Sketch []Symbol

// Add adds an element that is not in the set.
func (s Sketch) Add(element uint64) { s.change(element, 1) }

// Remove removes an element that is in the set.
func (s Sketch) Remove(element uint64) { s.change(element, -1) }

func (s Sketch) change(element uint64, count int16) {
	check := checksum(element)
	for w := (walk{state: element}); w.position < len(s); w.next() {
		s[w.position].add(Symbol{element, check, count})
	}
}

func (s *Symbol) add(other Symbol) {
	s.Sum ^= other.Sum
	s.Check ^= other.Check
	s.Count += other.Count
}

// single reports whether the symbol holds exactly one element.
func (s Symbol) single() bool { return (s.Count == 1 || s.Count == -1) && s.Check == checksum(s.Sum) }

// Subtract turns s into the sketch of the difference. other must be at least as long.
func (s Sketch) Subtract(other Sketch) {
	for i := range s {
		s[i].add(Symbol{other[i].Sum, other[i].Check, -other[i].Count})
	}
}

// Decode removes the elements from the sketch of a difference, and returns them. ok is false if the
// sketch is too short to reveal all of them, or is invalid. Decode returns at most one element per
// symbol.
func (s Sketch) Decode() (elements []uint64, ok bool) {
	todo := make([]int, len(s)) // indexes of the symbols that may hold a single element
	for i := range todo {
		todo[i] = i
	}
	for len(todo) > 0 && len(elements) < len(s) {
		found := s[todo[len(todo)-1]]
		todo = todo[:len(todo)-1]
		if !found.single() {
			continue
		}
		elements = append(elements, found.Sum)
		found.Count = -found.Count
		for w := (walk{state: found.Sum}); w.position < len(s); w.next() {
			s[w.position].add(found)
			todo = append(todo, w.position)
		}
	}
	for _, left := range s {
		if left != (Symbol{}) {
			return elements, false
		}
	}
	return elements, len(s) > 0
}

// Estimate returns the approximate number of elements in a difference. The more elements there are,
// the further each symbol's count deviates from its expected share of the count of symbol 0. With
// 32 symbols the result is off by a quarter on average.
func (s Sketch) Estimate() int {
	if len(s) < 2 {
		return 0
	}
	net := float64(s[0].Count)
	sum := 0.0
	for i := 1; i < len(s); i++ {
		p := 1 / (1 + float64(i)/2)
		off := float64(s[i].Count) - net*p
		sum += off * off / (p * (1 - p))
	}
	return int(min(max(math.Abs(net), sum/float64(len(s)-1)), math.MaxInt16))
}

// Needed returns how many symbols nearly always suffice for a difference of that many elements.
func Needed(elements int) int {
	d := float64(elements)
	return int(1.4*d+3*math.Sqrt(d)) + 16
}

// walk iterates over the symbols that contain a given element, starting at symbol 0.
type walk struct {
	position int
	state    uint64 // state of a SplitMix64 generator, seeded with the element
}

// next advances to the next symbol that contains the element (section 4.2 of the paper). The
// formula avoids the form a*b+c: CPUs with fused multiply-add round that differently, so members
// would disagree.
func (w *walk) next() {
	w.state += 0x9e3779b97f4a7c15
	u := float64(Mix(w.state)>>11+1) / (1 << 53) // 0 < u ≤ 1
	jump := math.Ceil((float64(w.position) + 1.5) * (1/math.Sqrt(u) - 1))
	w.position += int(min(max(jump, 1), 1<<30))
}

func checksum(element uint64) uint32 { return uint32(Mix(element + 1)) }

// Mix scrambles the bits of x. It is the finalizer of SplitMix64 (Steele, Lea and Flood 2014).
func Mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
