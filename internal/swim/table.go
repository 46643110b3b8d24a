package swim

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// memberTable holds all known members, the dead and left ones until they are reaped. A
// place is an index in all. The two orders, ring and ranked, are lists of places: they
// take half the memory of pointers, and the garbage collector need not scan them.
type memberTable struct {
	names  nameIndex // places by name
	all    []*member // in the order in which they were inserted
	ring   []uint32  // random order, in which ringTarget probes them
	next   int       // index in ring of the next member to probe
	ranked []uint32  // order of ranks, which is the same at every node: see byRank
	sorted int       // how many of ranked are in order; newcomers follow, unsorted
	// present is ranked without the members that are gone. It is empty if it must be made
	// anew, or if nobody is gone.
	present []uint32
	counts  [4]int    // members by State
	epoch   time.Time // when the first member was inserted; member.since counts from here
	picked  []*member // memory of pick
}

func (t *memberTable) len() int { return len(t.all) }

// live returns the number of members that are alive or suspect.
func (t *memberTable) live() int { return t.counts[Alive] + t.counts[Suspect] }

// find returns the member with that name, or nil.
func (t *memberTable) find(name []byte) *member { return t.names.find(name, t.all) }

// named is find for a string.
func (t *memberTable) named(name string) *member { return t.find(wire.Bytes(name)) }

// insert adds a member. It gets a random position in the ring, so that no node can
// predict the order of probes (SWIM, section 4.3).
func (t *memberTable) insert(n *Record, incarnation uint32, now time.Time, rng *rand.Rand) *member {
	if t.epoch.IsZero() {
		t.epoch = now
	}
	m := &member{node: n, incarnation: incarnation, since: now.Sub(t.epoch)}
	place := uint32(len(t.all))
	t.all = append(t.all, m)
	t.names.add(t.all)
	t.ring = append(t.ring, place)
	i, last := rng.IntN(len(t.ring)), len(t.ring)-1
	t.ring[i], t.ring[last] = t.ring[last], t.ring[i]
	t.ranked = append(t.ranked, place)
	t.present = t.present[:0]
	t.counts[n.State]++
	return m
}

// reserve makes room for n members if there is much less.
func (t *memberTable) reserve(n int) {
	t.all, t.ring, t.ranked = reserved(t.all, n), reserved(t.ring, n), reserved(t.ranked, n)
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
	was, m.node = m.node, n
	if was.gone() != n.gone() {
		t.present = t.present[:0]
	}
	return was
}

// stateAge returns how long m has been in its state.
func (t *memberTable) stateAge(now time.Time, m *member) time.Duration {
	return now.Sub(t.epoch) - m.since
}

// removeIf removes the members for which drop returns true. The others stay in order.
func (t *memberTable) removeIf(drop func(*member) bool) {
	const gone = math.MaxUint32
	// places[i] is the new place of the member at the old place i.
	kept, places := t.all[:0], make([]uint32, len(t.all))
	for i, m := range t.all {
		if !drop(m) {
			places[i] = uint32(len(kept))
			kept = append(kept, m)
			continue
		}
		places[i] = gone
		t.counts[m.node.State]--
	}
	if len(kept) == len(t.all) {
		return
	}
	clear(t.all[len(kept):])
	t.all, t.present = kept, nil
	t.names.rebuild(len(t.all), t.all)
	keep := func(order []uint32) []uint32 {
		left := order[:0]
		for _, place := range order {
			if place = places[place]; place != gone {
				left = append(left, place)
			}
		}
		return left
	}
	done, todo := len(keep(t.ring[:t.next])), keep(t.ring[t.next:])
	t.ring = append(t.ring[:done], todo...)
	t.next = done
	sorted, fresh := len(keep(t.ranked[:t.sorted])), keep(t.ranked[t.sorted:])
	t.ranked = append(t.ranked[:sorted], fresh...)
	t.sorted = sorted
}

// shuffle begins a new round of probes in a new order (SWIM, section 4.3).
func (t *memberTable) shuffle(rng *rand.Rand) {
	rng.Shuffle(len(t.ring), func(i, j int) { t.ring[i], t.ring[j] = t.ring[j], t.ring[i] })
	t.next = 0
}

// pick returns up to k different members for which eligible returns true, every such set
// with the same probability. The slice is valid until the next call. In a large table
// pick first tries random members. If these are not enough, it reads the whole table once
// (reservoir sampling), so that it finds k members even if most are dead.
func (t *memberTable) pick(k int, rng *rand.Rand, eligible func(*member) bool) []*member {
	t.picked = t.picked[:0]
	n := len(t.ring)
	if k = min(k, n); k <= 0 {
		return t.picked
	}
	if n > 4*k {
		for range 3 * k {
			m := t.all[t.ring[rng.IntN(n)]]
			if eligible(m) && !slices.Contains(t.picked, m) {
				if t.picked = append(t.picked, m); len(t.picked) == k {
					return t.picked
				}
			}
		}
		t.picked = t.picked[:0]
	}
	seen := 0
	for _, place := range t.ring {
		m := t.all[place]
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
	fresh := make([]ranking, 0, len(t.ranked)-t.sorted)
	for _, place := range t.ranked[t.sorted:] {
		fresh = append(fresh, rankingOf(t.all[place], place))
	}
	slices.SortFunc(fresh, ranking.compare)
	// Merge from the end, where the free space is. The step of each search doubles,
	// because there may be a few newcomers or very many.
	for old := t.sorted; len(fresh) > 0; {
		last := len(fresh) - 1
		from := old
		for step := 1; from > 0; step *= 2 {
			from = max(0, from-step)
			if t.compareRank(t.ranked[from], fresh[last]) < 0 {
				break
			}
		}
		below, _ := slices.BinarySearchFunc(t.ranked[from:old], fresh[last], t.compareRank)
		below += from
		copy(t.ranked[below+last+1:], t.ranked[below:old])
		t.ranked[below+last] = fresh[last].place
		old, fresh = below, fresh[:last]
	}
	t.sorted = len(t.ranked)
	return t.ranked
}

// byRankPresent is byRank without the members that are gone. It reads the whole table
// only after a member has come, died, left or returned, because each gossip packet needs
// the result.
func (t *memberTable) byRankPresent() []uint32 {
	ranked := t.byRank()
	if t.live() == len(t.all) {
		t.present = nil
		return ranked
	}
	if len(t.present) == 0 {
		for _, place := range ranked {
			if !t.all[place].gone() {
				t.present = append(t.present, place)
			}
		}
	}
	return t.present
}

// after returns the member that is distance places behind m in the order of ranks. The
// first member follows the last one. m must be in the table.
func (t *memberTable) after(m *member, distance int) *member {
	return t.behind(t.byRank(), m, distance)
}

// presentAfter is after, but does not count members that are gone. m may be gone. At least
// one member must be alive or suspect.
func (t *memberTable) presentAfter(m *member, distance int) *member {
	return t.behind(t.byRankPresent(), m, distance)
}

// behind returns the member that is distance places behind m in order, a list in the
// order of ranks. If m is not in it, the search begins at the next member's place.
func (t *memberTable) behind(order []uint32, m *member, distance int) *member {
	at, found := slices.BinarySearchFunc(order, rankingOf(m, 0), t.compareRank)
	if !found {
		distance--
	}
	return t.all[order[(at+distance)%len(order)]]
}

// ranking is what the order of ranks compares.
type ranking struct {
	rank  uint64
	name  string // decides between equal ranks
	place uint32
}

func rankingOf(m *member, place uint32) ranking {
	return ranking{rankOf(m.node.Name), m.node.Name, place}
}

func (r ranking) compare(other ranking) int {
	return cmp.Or(cmp.Compare(r.rank, other.rank), cmp.Compare(r.name, other.name))
}

func (t *memberTable) compareRank(place uint32, r ranking) int {
	return rankingOf(t.all[place], place).compare(r)
}

// rankOf returns a hash of a name: FNV-1a, scrambled with an arbitrary odd number. With FNV-1a
// alone, web-10 to web-19 would follow one another, and such members often fail together.
func rankOf(name string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 1099511628211
	}
	for range 2 {
		h = (h ^ h>>32) * 0x8a5b4c90cb5dd811
	}
	return h
}

// Survey calls f for every member in the table. changed is when its state last changed.
func (c *Core) Survey(now time.Time, f func(n *Node, incarnation uint32, changed time.Time)) {
	for _, m := range c.table.all {
		f(&m.node.Node, m.incarnation, now.Add(-c.table.stateAge(now, m)))
	}
}
