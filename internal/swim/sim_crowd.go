package swim

import (
	"slices"
	"time"
)

// Crowd is for simulations: it holds the members of a cluster once for all its cores. Each table points
// to the shared members, and copies one when it hands it out: see memberTable.own. So a member takes 17
// bytes in each table instead of 65, and 10,000 cores fit into 2 GB. All cores must run in one goroutine.
type Crowd struct {
	table   memberTable
	mark    details  // the extra of each shared member
	intact  []member // what the shared members were at first
	numbers []uint32 // memory of KnowCrowd
	copies  []copied // since the last EndStep

	// For Lend.
	running *Loan               // the loan whose differences are in the lists of table, or nil
	orders  map[string][]uint32 // memberTable.ranked, by the names of the newcomers in it
	tags    []byte              // hosts.tags
}

type copied struct {
	slot      **member // in memberTable.all
	own, from *member
}

// crowdRoom is how many members can join before the lists of each table have to grow.
const crowdRoom = 64

// NewCrowd returns a crowd of members that are alive at incarnation 1.
func NewCrowd(now time.Time, members []*Record) *Crowd {
	cr := &Crowd{mark: details{shared: true}}
	cr.table.reserve(len(members) + crowdRoom)
	for _, r := range members {
		m := cr.table.insert(r, 1, now)
		m.extra = &cr.mark
		cr.intact = append(cr.intact, *m)
	}
	cr.table.byRank()
	cr.table.symbols(usualSymbols)
	cr.numbers = make([]uint32, len(members)+1)
	return cr
}

// KnowCrowd has the same effects as Know with the other members of the crowd. The core must be one of
// the crowd, must have started when the crowd was made, and must know only itself.
func (c *Core) KnowCrowd(now time.Time, cr *Crowd) {
	t, from := &c.table, &cr.table
	self := int(from.names.placeOf(from.named(c.p.Name), from.all))
	t.reserve(cap(from.all))
	t.all = append(append(t.all, from.all[:self]...), from.all[self+1:]...)
	// This node has the first place in its own table. numbers is as in removeGone.
	numbers := cr.numbers
	for place := range uint32(len(t.all)) {
		numbers[place+1] = place + 1
		if int(place) < self {
			numbers[place+1]++
		}
	}
	numbers[self+1] = 1
	t.names.seed, t.names.slots = from.names.seed, append(t.names.slots[:0], from.names.slots...)
	t.names.renumber(numbers)
	t.ranked = t.ranked[:0]
	for _, place := range from.ranked {
		t.ranked = append(t.ranked, numbers[place+1]-1)
	}
	t.sorted, t.counts, t.crowd = from.sorted, from.counts, cr
	t.sketch = slices.Clone(from.sketch)
	c.Know(now, nil)
}

// copyFor replaces m in t by a copy if m is shared, and returns what t has then.
func (cr *Crowd) copyFor(t *memberTable, m *member) *member {
	if m == nil || m.extra != &cr.mark {
		return m
	}
	own, slot := *m, &t.all[t.names.placeOf(m, t.all)]
	own.extra, *slot = nil, &own
	if l := cr.running; l != nil {
		l.swaps = append(l.swaps, swap{slot, m})
	} else {
		cr.copies = append(cr.copies, copied{slot, &own, m})
	}
	return &own
}

// EndStep must be called after each step of a core. stream says that the step has handled a stream. A
// push/pull looks up every member and keeps no pointer to those that it does not change. So after such a
// step, the table shares these members again.
func (cr *Crowd) EndStep(stream bool) {
	if stream && len(cr.copies) > crowdRoom {
		for _, c := range cr.copies {
			unchanged := *c.from
			if unchanged.extra = nil; *c.own == unchanged && *c.slot == c.own {
				*c.slot = c.from
			}
		}
	}
	clear(cr.copies)
	cr.copies = cr.copies[:0]
}

// Intact reports whether no core has changed a shared member. If it returns false, a call of
// memberTable.own is missing. A core with a Loan must be resumed afterwards.
func (cr *Crowd) Intact() bool {
	cr.suspend()
	return slices.EqualFunc(cr.table.all, cr.intact, func(m *member, was member) bool { return *m == was })
}
