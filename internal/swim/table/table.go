// Package table holds the member list: all members that a node knows. It finds them by name, by
// rank, by zone and by host.
//
// A member is gone if it is dead or has left, and present otherwise. Its index is its position in
// the order of insertion. Its rank is a hash of its name, so the order of ranks is the same at
// every node. The view is the set of present members. Symbols are the cells of a sketch of the
// view, from which two nodes compute how their views differ.
//
// The table does not know probes or suspicions. The core keeps these in [Member.Local].
package table

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Table holds all known members, including the dead and left ones until they are reaped (removed).
// The zero value is empty. ranked and gone hold indexes into all, because these take half the
// memory of pointers, and the garbage collector need not scan them.
type Table struct {
	Summary
	names  nameIndex // indexes by name
	all    []*Member // in the order in which they were inserted
	ranked []uint32  // all members, ordered by name hash; read it through byRank
	sorted int       // how many of ranked are in order; new members follow, unsorted
	gone   []uint32  // the dead and left members, ordered by name hash
	picked []*Member // reused buffer for the result of Pick
	tags   []byte    // a hash of each member's host, by index; a cache for FindByTag

	leaving []*Member // the members whose leave message is being checked

	sketch sketch.Sketch  // cached summary for comparing member lists; read it with Symbols
	shared *SharedMembers // nil except in simulations
	zones  *zones         // nil unless the program names zones
}

// Summary holds a Table's member counts and start time, for code that needs no single members.
type Summary struct {
	counts [4]int    // members by State
	epoch  time.Time // Member.since counts from here
}

// Counts returns the number of members in each State.
func (t *Summary) Counts() [4]int { return t.counts }

// Count returns the number of members in one State.
func (t *Summary) Count(s swim.State) int { return t.counts[s] }

// Len returns the number of members, including dead and left ones.
func (t *Summary) Len() int { return t.Live() + t.counts[swim.Dead] + t.counts[swim.Left] }

// Epoch returns when the first member was inserted. Times are stored as a Duration since then,
// which takes a third of the memory of a time.Time.
func (t *Summary) Epoch() time.Time { return t.epoch }

// Live returns the number of members that are alive or suspect.
func (t *Summary) Live() int { return t.counts[swim.Alive] + t.counts[swim.Suspect] }

// All returns the members in the order in which they were inserted. The caller must not change the
// list.
func (t *Table) All() []*Member { return t.all }

// Alone reports whether no member but self is alive or suspect. self may be nil.
func (t *Table) Alone(self *Member) bool {
	others := t.Live()
	if self != nil && !self.Gone() {
		others--
	}
	return others == 0
}

// Leaving returns the members whose leave message is being checked. The caller must not change or
// keep the slice.
func (t *Table) Leaving() []*Member { return t.leaving }

// AddLeaving adds m to Leaving.
func (t *Table) AddLeaving(m *Member) { t.leaving = append(t.leaving, m) }

// RemoveLeaving removes m from Leaving.
func (t *Table) RemoveLeaving(m *Member) {
	t.leaving = slices.DeleteFunc(t.leaving, func(other *Member) bool { return other == m })
}

// Peek returns the member with that name, or nil. The caller must neither change nor keep it,
// because in a simulation other tables may share it.
func (t *Table) Peek(name string) *Member { return t.names.find(wire.Bytes(name), t.all) }

// Find returns the member with that name, or nil.
func (t *Table) Find(name []byte) *Member { return t.Own(t.names.find(name, t.all)) }

// Own returns a version of m that the caller may change or keep. That is m itself, except in
// simulations, where a member that tables share is copied. Call it for members taken from All. m
// may be nil.
func (t *Table) Own(m *Member) *Member {
	if t.shared != nil {
		return t.shared.copyFor(t, m)
	}
	return m
}

// Named is like Find, but takes the name as a string.
func (t *Table) Named(name string) *Member { return t.Find(wire.Bytes(name)) }

// Insert adds a member whose name is not in the table.
func (t *Table) Insert(n *swim.Record, incarnation uint32, now time.Time) *Member {
	if t.epoch.IsZero() {
		t.epoch = now
	}
	m := &Member{node: n, incarnation: incarnation, rank: ShortRank(n.Name), since: now.Sub(t.epoch)}
	index := uint32(len(t.all))
	t.all = append(t.all, m)
	t.names.add(t.all)
	t.ranked = append(t.ranked, index)
	if m.Gone() {
		t.addGone(index)
	}
	t.counts[n.State]++
	t.enterView(m)
	return m
}

// Reserve makes room for n members, unless the table has nearly that capacity already.
func (t *Table) Reserve(n int) {
	t.all = swim.Reserved(t.all, n)
	t.ranked = swim.Reserved(t.ranked, n)
	t.names.reserve(n, t.all)
}

// Set replaces m's record and returns the previous one.
func (t *Table) Set(m *Member, n *swim.Record, now time.Time) (was *swim.Record) {
	if n.State != m.node.State {
		t.counts[m.node.State]--
		t.counts[n.State]++
		m.since = now.Sub(t.epoch)
	}
	t.leaveView(m)
	was, m.node = m.node, n
	t.enterView(m)
	switch {
	case n.Gone() && !was.Gone():
		t.addGone(t.names.indexOf(m, t.all))
	case was.Gone() && !n.Gone():
		i, _ := t.search(t.gone, m)
		t.gone = slices.Delete(t.gone, i, i+1)
	}
	if t.zones != nil {
		t.rezone(m, was)
	}
	return was
}

// Correct is like Set, but does not reset StateAge. Use it if m has really had the new state all
// along.
func (t *Table) Correct(m *Member, n *swim.Record) (was *swim.Record) {
	return t.Set(m, n, t.epoch.Add(m.since))
}

func (t *Table) addGone(index uint32) {
	i, _ := t.search(t.gone, t.all[index])
	t.gone = slices.Insert(t.gone, i, index)
}

// StateAge returns how long m has been in its state.
func (t *Table) StateAge(now time.Time, m *Member) time.Duration {
	return now.Sub(t.epoch) - m.since
}

// RemoveGone removes the dead and left members for which drop returns true. The others stay in
// order. Most of the work is renumbering the indexes, so removing many members costs about as much
// as removing one.
func (t *Table) RemoveGone(drop func(*Member) bool) {
	var removed []uint32
	for _, index := range t.gone {
		if m := t.all[index]; drop(m) {
			removed = append(removed, index)
			t.counts[m.node.State]--
		}
	}
	if len(removed) == 0 {
		return
	}
	slices.Sort(removed)
	few := len(removed) <= len(t.all)/32 // otherwise rebuilding the name index is cheaper
	if few {
		for _, index := range removed {
			t.names.remove(t.all[index], t.all)
		}
	}
	// numbers[p+1] is the new index + 1 of the member at the old index p, or 0 if it is removed.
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
		for _, index := range order {
			if number := numbers[index+1]; number != 0 {
				order[left] = number - 1
				left++
			}
		}
		return order[:left]
	}
	t.gone = slices.Clone(keep(t.gone)) // frees the memory that a mass failure took
	sorted := len(keep(t.ranked[:t.sorted]))
	fresh := keep(t.ranked[t.sorted:])
	t.ranked = append(t.ranked[:sorted], fresh...)
	t.sorted = sorted
}

// Pick returns up to k different members for which eligible returns true, every such set with the
// same probability. The slice is valid until the next call. In a large table Pick first tries
// random members, with more tries in a larger table. If these are not enough, it reads the whole
// table once (reservoir sampling), so that it finds k members even if most are dead.
func (t *Table) Pick(k int, rng *rand.Rand, eligible func(*Member) bool) []*Member {
	t.picked = t.picked[:0]
	n := len(t.all)
	k = min(k, n)
	if k <= 0 {
		return t.picked
	}
	if n > 4*k {
		for range max(3*k, n/32) {
			m := t.all[rng.IntN(n)]
			if eligible(m) && !slices.Contains(t.picked, m) {
				t.picked = append(t.picked, t.Own(m))
				if len(t.picked) == k {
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
		t.picked[i] = t.Own(m)
	}
	rng.Shuffle(len(t.picked), func(i, j int) { t.picked[i], t.picked[j] = t.picked[j], t.picked[i] })
	return t.picked
}

// Lead adds m at the front of the result of the last Pick, and returns the extended list.
func (t *Table) Lead(m *Member) []*Member {
	t.picked = append(t.picked, m)
	last := len(t.picked) - 1
	t.picked[0], t.picked[last] = t.picked[last], t.picked[0]
	return t.picked
}
