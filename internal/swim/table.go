package swim

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/wire"
)

// memberTable holds all known members, the dead and left ones until they are reaped. A
// place is an index in all. ranked and gone are lists of places: they
// take half the memory of pointers, and the garbage collector need not scan them.
type memberTable struct {
	names  nameIndex // places by name
	all    []*member // in the order in which they were inserted
	ranked []uint32  // order of ranks, which is the same at every node: see byRank
	sorted int       // how many of ranked are in order; newcomers follow, unsorted
	gone   []uint32  // the members that are dead or left, in the order of ranks
	counts [4]int    // members by State
	epoch  time.Time // when the first member was inserted; member.since counts from here
	picked []*member // memory of pick

	sketch sketch.Sketch // read with symbols
	crowd  *Crowd        // nil except in simulations: see own
	zones  *zones        // nil unless the program names zones
}

func (t *memberTable) len() int { return len(t.all) }

// live returns the number of members that are alive or suspect.
func (t *memberTable) live() int { return t.counts[Alive] + t.counts[Suspect] }

// find returns the member with that name, or nil.
func (t *memberTable) find(name []byte) *member { return t.own(t.names.find(name, t.all)) }

// own returns m, which may be nil. In a simulation with a Crowd it returns the copy that this table may
// change. Code that takes a member from all must call own before it changes or keeps the member.
func (t *memberTable) own(m *member) *member {
	if t.crowd != nil {
		return t.crowd.copyFor(t, m)
	}
	return m
}

// named is find for a string.
func (t *memberTable) named(name string) *member { return t.find(wire.Bytes(name)) }

func (t *memberTable) insert(n *Record, incarnation uint32, now time.Time) *member {
	if t.epoch.IsZero() {
		t.epoch = now
	}
	m := &member{node: n, incarnation: incarnation, rank: shortRank(n.Name), since: now.Sub(t.epoch)}
	place := uint32(len(t.all))
	t.all = append(t.all, m)
	t.names.add(t.all)
	t.ranked = append(t.ranked, place)
	if m.gone() {
		t.addGone(place)
	}
	t.counts[n.State]++
	t.enterView(m)
	return m
}

// reserve makes room for n members if there is much less.
func (t *memberTable) reserve(n int) {
	t.all, t.ranked = reserved(t.all, n), reserved(t.ranked, n)
	t.names.reserve(n, t.all)
}

// reserved returns list with room for n entries. It leaves the list alone if append would
// soon make that much room anyway.
func reserved[T any](list []T, n int) []T {
	if n <= cap(list)+cap(list)/4 {
		return list
	}
	return append(make([]T, 0, n), list...)
}

// set replaces m's record and returns the previous one.
func (t *memberTable) set(m *member, n *Record, now time.Time) (was *Record) {
	if n.State != m.node.State {
		t.counts[m.node.State]--
		t.counts[n.State]++
		m.since = now.Sub(t.epoch)
	}
	t.leaveView(m)
	was, m.node = m.node, n
	t.enterView(m)
	switch {
	case n.gone() && !was.gone():
		t.addGone(t.names.placeOf(m, t.all))
	case was.gone() && !n.gone():
		i, _ := t.search(t.gone, m)
		t.gone = slices.Delete(t.gone, i, i+1)
	}
	if t.zones != nil {
		t.rezone(m, was)
	}
	return was
}

func (t *memberTable) addGone(place uint32) {
	i, _ := t.search(t.gone, t.all[place])
	t.gone = slices.Insert(t.gone, i, place)
}

// stateAge returns how long m has been in its state.
func (t *memberTable) stateAge(now time.Time, m *member) time.Duration {
	return now.Sub(t.epoch) - m.since
}

// removeGone removes those of the dead and left members for which drop returns true. The others
// stay in order. It reads no member that is present, but it does renumber the lists of places. So
// removing many members costs about as much as removing one.
func (t *memberTable) removeGone(drop func(*member) bool) {
	var removed []uint32
	for _, place := range t.gone {
		if m := t.all[place]; drop(m) {
			removed = append(removed, place)
			t.counts[m.node.State]--
		}
	}
	if len(removed) == 0 {
		return
	}
	slices.Sort(removed)
	few := len(removed) <= len(t.all)/32 // otherwise a new index of names costs less
	if few {
		for _, place := range removed {
			t.names.remove(t.all[place], t.all)
		}
	}
	// numbers[p+1] is the new place + 1 of the member at the old place p, or 0 if it is removed.
	numbers := make([]uint32, len(t.all)+1)
	kept, from := t.all[:0], uint32(0)
	for i, to := range append(removed, uint32(len(t.all))) {
		kept = append(kept, t.all[from:to]...)
		for ; from < to; from++ {
			numbers[from+1] = from + 1 - uint32(i)
		}
		from++
	}
	clear(t.all[len(kept):])
	t.all = kept
	if few {
		t.names.renumber(numbers)
	} else {
		t.names.rebuild(len(t.all), t.all)
	}
	if t.zones != nil {
		t.zones.renumber(numbers)
	}
	keep := func(order []uint32) []uint32 {
		left := 0
		for _, place := range order {
			if number := numbers[place+1]; number != 0 {
				order[left] = number - 1
				left++
			}
		}
		return order[:left]
	}
	t.gone = slices.Clone(keep(t.gone)) // frees the memory that a mass failure took
	sorted, fresh := len(keep(t.ranked[:t.sorted])), keep(t.ranked[t.sorted:])
	t.ranked = append(t.ranked[:sorted], fresh...)
	t.sorted = sorted
}

// pick returns up to k different members for which eligible returns true, every such set
// with the same probability. The slice is valid until the next call. In a large table
// pick first tries random members, the more the larger the table is. If these are not enough, it
// reads the whole table once (reservoir sampling), so that it finds k members even if most are dead.
func (t *memberTable) pick(k int, rng *rand.Rand, eligible func(*member) bool) []*member {
	t.picked = t.picked[:0]
	n := len(t.all)
	if k = min(k, n); k <= 0 {
		return t.picked
	}
	if n > 4*k {
		for range max(3*k, n/32) {
			m := t.all[rng.IntN(n)]
			if eligible(m) && !slices.Contains(t.picked, m) {
				if t.picked = append(t.picked, t.own(m)); len(t.picked) == k {
					return t.picked
				}
			}
		}
		t.picked = t.picked[:0]
	}
	seen := 0
	for _, m := range t.all {
		if !eligible(m) {
			continue
		}
		seen++
		if len(t.picked) < k {
			t.picked = append(t.picked, m)
		} else if i := rng.IntN(seen); i < k {
			t.picked[i] = m
		}
	}
	for i, m := range t.picked {
		t.picked[i] = t.own(m)
	}
	rng.Shuffle(len(t.picked), func(i, j int) { t.picked[i], t.picked[j] = t.picked[j], t.picked[i] })
	return t.picked
}

// byRank returns the places of all members in the order of their ranks. This order is the
// same at every node and looks random. The order of names would not do, because names
// often follow racks and roles. byRank also sorts the newcomers since the last call.
// Sorting each one when it comes would move half of a large table every time.
func (t *memberTable) byRank() []uint32 {
	if t.sorted == len(t.ranked) {
		return t.ranked
	}
	// With the rank above the place, sorting reads no members, except those with equal ranks.
	fresh := make([]uint64, 0, len(t.ranked)-t.sorted)
	for _, place := range t.ranked[t.sorted:] {
		fresh = append(fresh, uint64(t.all[place].rank)<<32|uint64(place))
	}
	slices.SortFunc(fresh, func(a, b uint64) int {
		if a>>32 != b>>32 {
			return cmp.Compare(a, b)
		}
		return compareRanks(t.all[uint32(a)], t.all[uint32(b)])
	})
	// Merge from the end, where the free space is. The step of each search doubles,
	// because there may be a few newcomers or very many.
	for old := t.sorted; len(fresh) > 0; {
		last := len(fresh) - 1
		place, from := uint32(fresh[last]), old
		for step := 1; from > 0; step *= 2 {
			from = max(0, from-step)
			if compareRanks(t.all[t.ranked[from]], t.all[place]) < 0 {
				break
			}
		}
		below, _ := t.search(t.ranked[from:old], t.all[place])
		below += from
		copy(t.ranked[below+last+1:], t.ranked[below:old])
		t.ranked[below+last] = place
		old, fresh = below, fresh[:last]
	}
	t.sorted = len(t.ranked)
	return t.ranked
}

// after returns the member that is distance places behind m in the order of ranks. The
// first member follows the last one. m must be in the table.
func (t *memberTable) after(m *member, distance int) *member {
	order := t.byRank()
	i, _ := t.search(order, m)
	return t.own(t.all[order[(i+distance)%len(order)]])
}

// presentAfter is after, but does not count members that are gone. m may be gone. At least
// one member must be alive or suspect.
func (t *memberTable) presentAfter(m *member, distance int) *member {
	order := t.byRank()
	i, _ := t.search(order, m)
	goneBefore, isGone := t.search(t.gone, m)
	if isGone {
		distance--
	}
	// The wanted member has k present members before it, and j that are gone. gone[j] is the
	// first one that comes after order[k+j].
	k := (i - goneBefore + distance) % t.live()
	j := sort.Search(len(t.gone), func(j int) bool { return compareRanks(t.all[t.gone[j]], t.all[order[k+j]]) > 0 })
	return t.own(t.all[order[k+j]])
}

// withRank iterates over the members, present or gone, for which the upper half of rankOf is prefix.
// No member may be inserted or removed meanwhile.
func (t *memberTable) withRank(prefix uint32) iter.Seq[*member] {
	return func(yield func(*member) bool) {
		order := t.byRank()
		i := sort.Search(len(order), func(i int) bool { return t.all[order[i]].rank >= prefix })
		for i < len(order) && t.all[order[i]].rank == prefix && yield(t.own(t.all[order[i]])) {
			i++
		}
	}
}

// search returns the index at which m is, or would be, in a list in the order of ranks.
func (t *memberTable) search(order []uint32, m *member) (i int, found bool) {
	return slices.BinarySearchFunc(order, m, func(place uint32, m *member) int { return compareRanks(t.all[place], m) })
}

// compareRanks orders members by rankOf, and by name if that is equal. It hashes names only if
// the upper halves of the ranks are equal.
func compareRanks(a, b *member) int {
	if a.rank != b.rank || a == b {
		return cmp.Compare(a.rank, b.rank)
	}
	return cmp.Or(cmp.Compare(rankOf(a.node.Name), rankOf(b.node.Name)), cmp.Compare(a.node.Name, b.node.Name))
}

// rankOf returns a hash of a name: FNV-1a, scrambled with an arbitrary odd number. With FNV-1a
// alone, web-10 to web-19 would follow one another, and such members often fail together.
func rankOf(name string) uint64 {
	h := hashBytes(14695981039346656037, wire.Bytes(name))
	for range 2 {
		h = (h ^ h>>32) * 0x8a5b4c90cb5dd811
	}
	return h
}

// shortRank returns the upper half of rankOf, which is member.rank.
func shortRank(name string) uint32 { return uint32(rankOf(name) >> 32) }

// Survey calls f for every member in the table. changed is when its state last changed.
func (c *Core) Survey(now time.Time, f func(n *Node, incarnation uint32, changed time.Time)) {
	for _, m := range c.table.all {
		f(&m.node.Node, m.incarnation, now.Add(-c.table.stateAge(now, m)))
	}
}
