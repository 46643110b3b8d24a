package sketch

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func of(symbols int, elements ...uint64) Sketch {
	s := make(Sketch, symbols)
	for _, e := range elements {
		s.Add(e)
	}
	return s
}

// difference returns the difference of two sets with 200 common elements, and the d elements in which they differ.
func difference(rng *rand.Rand, symbols, d int) (s Sketch, want []uint64) {
	s, other := make(Sketch, symbols), make(Sketch, symbols)
	for range 200 {
		e := rng.Uint64()
		s.Add(e)
		other.Add(e)
	}
	for range d {
		want = append(want, rng.Uint64())
		[]Sketch{s, other}[rng.IntN(2)].Add(want[len(want)-1])
	}
	s.Subtract(other)
	slices.Sort(want)
	return s, want
}

// Members with other builds and CPUs must make the same symbols. A second program, in another
// language, has computed these vectors.
func TestGoldenVectors(t *testing.T) {
	for element, want := range map[uint64][]int{
		0x0:                {0, 1, 3, 27, 28, 89, 157, 379, 432, 874, 896, 1424, 1633, 2257, 3030, 3601},
		0x1:                {0, 1, 2, 3, 6, 10, 12, 13, 19, 37, 42, 67, 87, 130, 180, 274, 673, 839, 930, 1127, 1199},
		0xfedcba9876543210: {0, 1, 12, 15, 20, 48, 261, 644, 2024},
		0xffffffffffffffff: {0, 1, 2, 6, 10, 13, 15, 16, 34, 39, 366, 3057, 3405},
	} {
		var got []int
		for i, s := range of(4096, element) {
			if s.Count != 0 {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%#x is in the symbols %v, want %v", element, got, want)
		}
	}
	want := Sketch{{0xfedcba9876543210, 0xe9d7cce0, 4}, {0xfedcba9876543213, 0x9d81e5f4, 3}, {0x3, 0xd93f3c7a, 2}, {0x2, 0x4e7d3d9e, 2}}
	if got := of(4, 1, 2, 3, 0xfedcba9876543210); !slices.Equal(got, want) {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

func TestNeededSymbolsGiveTheDifference(t *testing.T) {
	for _, d := range []int{0, 1, 2, 5, 10, 30, 100, 1000} {
		rng, failed := rand.New(rand.NewPCG(1, uint64(d))), 0
		const trials = 200
		for range trials {
			s, want := difference(rng, Needed(d), d)
			got, ok := s.Decode()
			slices.Sort(got)
			if !ok {
				failed++
			} else if !slices.Equal(got, want) {
				t.Fatalf("got %x, want %x", got, want)
			}
		}
		if failed > trials/12 {
			t.Errorf("%d symbols fail for %d elements in %d of %d trials", Needed(d), d, failed, trials)
		}
	}
}

func TestTooFewSymbolsFailAndTellHowManyAreNeeded(t *testing.T) {
	for _, d := range []int{40, 300, 2500} {
		rng, near := rand.New(rand.NewPCG(2, uint64(d))), 0
		for range 100 {
			s, _ := difference(rng, 32, d)
			if about := s.Estimate(); d/2 < about && about < d+d/2 {
				near++
			}
			if _, ok := s.Decode(); ok {
				t.Fatalf("32 symbols give %d elements", d)
			}
		}
		if near < 85 {
			t.Errorf("%d of 100 estimates are near %d", near, d)
		}
	}
}

func TestRemoveUndoesAddAndABeginningIsASketch(t *testing.T) {
	s := of(64, 7, 8, 9)
	s.Remove(8)
	if !slices.Equal(s[:20], of(20, 9, 7)) {
		t.Errorf("got %x", s[:20])
	}
	if _, ok := (Sketch{}).Decode(); ok {
		t.Error("no symbols prove two sets equal")
	}
}

// FuzzSketch decodes symbols that belong to no set, and the same bytes as a set of elements.
func FuzzSketch(f *testing.F) {
	var loop []byte // taking the element out of symbol 0 puts it into others, and so on
	loop = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(loop, 5), checksum(5))
	f.Add(append(append(loop, 0, 1), make([]byte, 14*30)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		var forged Sketch
		var set []uint64
		for be := binary.BigEndian; len(b) >= 14; b = b[14:] {
			forged = append(forged, Symbol{be.Uint64(b), be.Uint32(b[8:]), int16(be.Uint16(b[12:]))})
			set = append(set, be.Uint64(b))
		}
		if about := forged.Estimate(); about < 0 {
			t.Errorf("estimate %d", about)
		}
		if got, _ := forged.Decode(); len(got) > len(forged) {
			t.Errorf("%d elements from %d symbols", len(got), len(forged))
		}
		slices.Sort(set)
		set = slices.Compact(set)
		got, ok := of(Needed(len(set)), set...).Decode()
		slices.Sort(got)
		if ok && !slices.Equal(got, set) {
			t.Errorf("got %x, want %x", got, set)
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	for _, symbols := range []int{1, 256, 4096} {
		b.Run(fmt.Sprint(symbols), func(b *testing.B) {
			s := make(Sketch, symbols)
			for e := uint64(0); b.Loop(); e++ {
				s.Add(e)
			}
		})
	}
}
