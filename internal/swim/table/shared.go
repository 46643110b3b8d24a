package table

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// SharedMembers saves memory in simulations: it holds the members of a cluster once for all
// simulated nodes (cores). Each table points to the shared members, and Table.Own copies one before
// it can be changed. So a member takes 17 bytes in each table instead of 65, and 10,000 cores fit
// into 2 GB. All cores must run in one goroutine.
type SharedMembers struct {
	table   Table
	mark    *Local   // marks a member as shared: the Local of each shared member
	intact  []Member // the initial values of the shared members, for Intact
	numbers []uint32 // reused buffer of Share
	copies  []copied // the copies made since the last EndStep

	// These fields are only used with Lend.
	running *Loan               // the node whose changes table now holds, or nil
	orders  map[string][]uint32 // shared values of Table.ranked, by the names of added members
}

type copied struct {
	slot      **Member // in Table.all
	own, from *Member
}

// sharedRoom is how many members can join before the lists of each table have to grow.
const sharedRoom = 64

// NewSharedMembers returns shared members that are alive at incarnation 1. No other member may have
// mark as its Local.
func NewSharedMembers(now time.Time, members []*swim.Record, mark *Local) *SharedMembers {
	cr := &SharedMembers{mark: mark}
	cr.table.Reserve(len(members) + sharedRoom)
	for _, r := range members {
		m := cr.table.Insert(r, 1, now)
		m.Local = mark
		cr.intact = append(cr.intact, *m)
	}
	cr.table.byRank()
	cr.table.Symbols(defaultSymbols)
	cr.numbers = make([]uint32, len(members)+1)
	return cr
}

// Share adds the shared members to t. t must hold only its own node, which must be one of the
// shared members, inserted at the time that NewSharedMembers was given.
func (cr *SharedMembers) Share(t *Table) {
	from := &cr.table
	self := int(from.names.indexOf(from.Named(t.all[0].Name()), from.all))
	t.Reserve(cap(from.all))
	t.all = append(append(t.all, from.all[:self]...), from.all[self+1:]...)
	// This node has the first index in its own table, so the members before it move up by one.
	// numbers maps each old index + 1 to the new index + 1.
	numbers := cr.numbers
	for index := range uint32(len(t.all)) {
		numbers[index+1] = index + 1
		if int(index) < self {
			numbers[index+1]++
		}
	}
	numbers[self+1] = 1
	t.names.seed = from.names.seed
	t.names.slots = append(t.names.slots[:0], from.names.slots...)
	t.names.renumber(numbers)
	t.ranked = t.ranked[:0]
	for _, index := range from.ranked {
		t.ranked = append(t.ranked, numbers[index+1]-1)
	}
	t.sorted = from.sorted
	t.counts = from.counts
	t.shared = cr
	t.sketch = slices.Clone(from.sketch)
}

// copyFor replaces m in t by a copy if m is shared, and returns the member that t now holds.
func (cr *SharedMembers) copyFor(t *Table, m *Member) *Member {
	if m == nil || m.Local != cr.mark {
		return m
	}
	own := *m
	slot := &t.all[t.names.indexOf(m, t.all)]
	own.Local = nil
	*slot = &own
	if l := cr.running; l != nil {
		l.swaps = append(l.swaps, swap{slot, m})
	} else {
		cr.copies = append(cr.copies, copied{slot: slot, own: &own, from: m})
	}
	return &own
}

// EndStep frees needless copies of shared members. Call it after each input that a simulated node
// has handled. stream means that the input came over TCP. A push/pull copies every member by
// looking it up, but keeps no pointer to unchanged ones. So those copies can be replaced by the
// shared members again.
func (cr *SharedMembers) EndStep(stream bool) {
	if stream && len(cr.copies) > sharedRoom {
		for _, c := range cr.copies {
			unchanged := *c.from
			unchanged.Local = nil
			if *c.own == unchanged && *c.slot == c.own {
				*c.slot = c.from
			}
		}
	}
	clear(cr.copies)
	cr.copies = cr.copies[:0]
}

// Intact reports whether no simulated node has changed a shared member. If it returns false, a call
// of Table.Own is missing. Afterwards, a node with a Loan needs Resume before it runs.
func (cr *SharedMembers) Intact() bool {
	cr.suspend()
	return slices.EqualFunc(cr.table.all, cr.intact, func(m *Member, was Member) bool { return *m == was })
}

// Loan is for simulations that are too large for Share: a core also borrows the lists and indexes
// of SharedMembers, and keeps only its differences from them. So 100,000 cores with tables of
// 100,000 fit into a few GB.
//
// Only one core runs at a time. Resume takes the differences of the last core out of the lists, and
// puts those of the next one in. The core then runs the usual code on a complete table.
//
// A core may add up to sharedRoom new members. It must not reap a member.
type Loan struct {
	shared     *SharedMembers
	table      *Table
	swaps      []swap
	newMembers []*Member // the members that this core has added to the shared ones
}

// swap pairs a shared member with one simulated node's copy of it. While that node runs, slot holds
// the copy and other holds the shared member. Otherwise they are exchanged.
type swap struct {
	slot  **Member // points into the shared list
	other *Member
}

// Lend is like Share, but t also borrows the shared lists and indexes instead of copying them. t's
// node may run until the next call of Lend or Resume.
func (cr *SharedMembers) Lend(t *Table) *Loan {
	cr.suspend()
	own := t.all[0]
	from := &cr.table
	self := from.names.indexOf(from.Named(t.all[0].Name()), from.all)
	t.all, t.names = from.all, from.names
	t.ranked = from.ranked
	t.sorted = from.sorted
	t.counts = from.counts
	t.shared = cr
	t.sketch = slices.Clone(from.sketch)
	if cr.orders == nil {
		from.tags = make([]byte, 0, cap(from.all))
		cr.orders = map[string][]uint32{}
		for _, m := range from.all {
			from.tags = append(from.tags, hostTag(m.node.Addr))
		}
	}
	t.tags = from.tags
	l := &Loan{shared: cr, table: t, swaps: []swap{{&t.all[self], own}}}
	l.Resume()
	return l
}

// Running reports whether the shared lists now hold this simulated node's changes, so it may run.
func (l *Loan) Running() bool { return l.shared.running == l }

// Resume puts this simulated node's changes into the shared lists, so that it may run. Other nodes
// must call Resume before they run again.
func (l *Loan) Resume() {
	if l.Running() {
		return
	}
	l.shared.suspend()
	l.shared.running = l
	l.swap()
	t := l.table
	for i, m := range l.newMembers {
		index := l.shared.table.Len() + i
		t.all[index] = m
		t.names.put(t.names.hashOf(m), index)
	}
}

func (l *Loan) swap() {
	for i := range l.swaps {
		s := &l.swaps[i]
		*s.slot, s.other = s.other, *s.slot
	}
}

// suspend takes the changes of the running simulated node out of the shared lists.
func (cr *SharedMembers) suspend() {
	l := cr.running
	if l == nil {
		return
	}
	t := l.table
	size := cr.table.Len()
	known := size + len(l.newMembers)
	if t.Len() < known || t.Len() > size+sharedRoom {
		panic("swim: a core with borrowed lists has reaped a member, or has too many newcomers")
	}
	l.newMembers = append(l.newMembers, t.all[known:]...)
	if t.Len() > known {
		l.changeOrder(known)
	}
	for _, m := range slices.Backward(l.newMembers) {
		t.names.slots[t.names.slotOf(m, t.all)] = 0
	}
	l.swap()
	cr.running = nil
}

// changeOrder is called when a simulated node has added the members all[known:]. It switches the
// node to a sorted index (Table.ranked) shared by all nodes with the same added members. It also
// removes those members from the old index, which other nodes still use. Updating a single index at
// each Resume would move half of it every time.
func (l *Loan) changeOrder(known int) {
	t, key := l.table, ""
	for _, m := range l.newMembers {
		key += m.node.Name + "\n"
	}
	old := t.byRank()
	if l.shared.orders[key] == nil {
		l.shared.orders[key] = append(make([]uint32, 0, cap(old)), old...)
	}
	t.ranked = l.shared.orders[key]
	for _, m := range t.all[known:] {
		i, _ := t.search(old, m)
		old = slices.Delete(old, i, i+1)
	}
}
