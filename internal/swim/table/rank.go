package table

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/swimguard/memberlist/internal/wire"
)

// byRank returns the indexes of all members, ordered by rank (a hash of the name). This order is
// the same at every node and looks random. Ordering by name would not do, because names often
// follow racks and roles. New members are sorted in only here, because doing that at each insertion
// would move half of a large table.
func (t *Table) byRank() []uint32 {
	if t.sorted == len(t.ranked) {
		return t.ranked
	}
	// Pack the rank and the index into one number, so that sorting reads a member only if ranks are
	// equal.
	fresh := make([]uint64, 0, len(t.ranked)-t.sorted)
	for _, index := range t.ranked[t.sorted:] {
		fresh = append(fresh, uint64(t.all[index].rank)<<32|uint64(index))
	}
	slices.SortFunc(fresh, func(a, b uint64) int {
		if a>>32 != b>>32 {
			return cmp.Compare(a, b)
		}
		return compareRanks(t.all[uint32(a)], t.all[uint32(b)])
	})
	// Merge the new members into the sorted part from the end, where the free space is. Find each
	// position by exponential search, which is quick for both few and many new members.
	for old := t.sorted; len(fresh) > 0; {
		last := len(fresh) - 1
		index := uint32(fresh[last])
		from := old
		for step := 1; from > 0; step *= 2 {
			from = max(0, from-step)
			if compareRanks(t.all[t.ranked[from]], t.all[index]) < 0 {
				break
			}
		}
		below, _ := t.search(t.ranked[from:old], t.all[index])
		below += from
		copy(t.ranked[below+last+1:], t.ranked[below:old])
		t.ranked[below+last] = index
		old, fresh = below, fresh[:last]
	}
	t.sorted = len(t.ranked)
	return t.ranked
}

// Position returns how many members come before m when they are ordered by name hash.
func (t *Table) Position(m *Member) int {
	i, _ := t.search(t.byRank(), m)
	return i
}

// At returns the member at a Position, modulo the number of members. The caller must call Own
// before it changes or keeps the result.
func (t *Table) At(position int) *Member { return t.all[t.byRank()[position%len(t.all)]] }

// After returns the member that is distance positions after m, with the members ordered by name
// hash. The first member follows the last one. m must be in the table.
func (t *Table) After(m *Member, distance int) *Member {
	return t.Own(t.At(t.Position(m) + distance))
}

// PresentAfter is like After, but skips dead and left members. m itself may be one. At least one
// member must be alive or suspect.
func (t *Table) PresentAfter(m *Member, distance int) *Member {
	order := t.byRank()
	i, _ := t.search(order, m)
	goneBefore, isGone := t.search(t.gone, m)
	if isGone {
		distance--
	}
	// k alive or suspect members come before the wanted one. Find j, the number of dead or left
	// members before it: the smallest j for which gone[j] comes after order[k+j].
	k := (i - goneBefore + distance) % t.Live()
	j := sort.Search(len(t.gone), func(j int) bool { return compareRanks(t.all[t.gone[j]], t.all[order[k+j]]) > 0 })
	return t.Own(t.all[order[k+j]])
}

// WithRank iterates over the members, in any state, whose 32-bit name hash (ShortRank) is prefix.
// No member may be inserted or removed meanwhile.
func (t *Table) WithRank(prefix uint32) iter.Seq[*Member] {
	return func(yield func(*Member) bool) {
		order := t.byRank()
		i := sort.Search(len(order), func(i int) bool { return t.all[order[i]].rank >= prefix })
		for i < len(order) && t.all[order[i]].rank == prefix && yield(t.Own(t.all[order[i]])) {
			i++
		}
	}
}

// search returns the index at which m is, or would be, in a list that is ordered by name hash.
func (t *Table) search(order []uint32, m *Member) (i int, found bool) {
	return slices.BinarySearchFunc(order, m, func(index uint32, m *Member) int { return compareRanks(t.all[index], m) })
}

// compareRanks orders members by the 64-bit hash of their names, and then by name. It computes that
// hash only if the stored upper 32 bits are equal.
func compareRanks(a, b *Member) int {
	if a.rank != b.rank || a == b {
		return cmp.Compare(a.rank, b.rank)
	}
	return cmp.Or(cmp.Compare(RankOf(a.node.Name), RankOf(b.node.Name)), cmp.Compare(a.node.Name, b.node.Name))
}

// RankOf returns a hash of a name: FNV-1a, scrambled with an arbitrary odd number. With FNV-1a
// alone, web-10 to web-19 would follow one another, and such members often fail together.
func RankOf(name string) uint64 {
	h := hashBytes(14695981039346656037, wire.Bytes(name))
	for range 2 {
		h = (h ^ h>>32) * 0x8a5b4c90cb5dd811
	}
	return h
}

// ShortRank returns a 32-bit hash of a name: the upper half of RankOf.
func ShortRank(name string) uint32 { return uint32(RankOf(name) >> 32) }
