package swim

import (
	"slices"
	"time"
)

// Loan is for simulations that are too large for KnowCrowd: a core borrows the lists of a Crowd too, and
// keeps only its differences from them. So 100,000 cores with tables of 100,000 fit into a few GB.
//
// Only one core runs at a time. Resume takes the differences of the last core out of the lists, and puts
// those of the next one in. The core then runs the usual code on a complete table.
//
// A core may add up to crowdRoom newcomers. It must not reap a member.
type Loan struct {
	crowd     *Crowd
	table     *memberTable
	swaps     []swap
	newcomers []*member // the members that are not in the crowd
}

// swap is a shared member together with the copy that one core has of it. While the core runs, the copy is
// in the slot and other is the shared member. While the core does not run, it is the other way round.
type swap struct {
	slot  **member // in the crowd's list
	other *member
}

// Lend is KnowCrowd with borrowed lists. The core may run until the next call of Lend or Resume.
func (cr *Crowd) Lend(now time.Time, c *Core) *Loan {
	cr.suspend()
	t, from := &c.table, &cr.table
	self := from.names.placeOf(from.named(c.p.Name), from.all)
	t.all, t.names = from.all, from.names
	t.ranked, t.sorted, t.counts, t.crowd = from.ranked, from.sorted, from.counts, cr
	t.sketch = slices.Clone(from.sketch)
	if cr.tags == nil {
		cr.tags, cr.orders = make([]byte, 0, cap(from.all)), map[string][]uint32{}
		for _, m := range from.all {
			cr.tags = append(cr.tags, hostTag(m.node.Addr))
		}
	}
	c.hosts.tags = cr.tags
	l := &Loan{crowd: cr, table: t, swaps: []swap{{&t.all[self], c.self}}}
	l.Resume()
	c.Know(now, nil)
	return l
}

// Running reports whether the core may run.
func (l *Loan) Running() bool { return l.crowd.running == l }

// Resume lets the core run. All other cores that have borrowed from the crowd must not run until they are resumed.
func (l *Loan) Resume() {
	if l.Running() {
		return
	}
	l.crowd.suspend()
	l.crowd.running = l
	l.swap()
	t := l.table
	for i, m := range l.newcomers {
		place := l.crowd.table.len() + i
		t.all[place] = m
		t.names.put(t.names.hashOf(m), place)
	}
}

func (l *Loan) swap() {
	for i := range l.swaps {
		s := &l.swaps[i]
		*s.slot, s.other = s.other, *s.slot
	}
}

// suspend takes the differences of the running core out of the lists.
func (cr *Crowd) suspend() {
	l := cr.running
	if l == nil {
		return
	}
	t, size := l.table, cr.table.len()
	known := size + len(l.newcomers)
	if t.len() < known || t.len() > size+crowdRoom {
		panic("swim: a core with borrowed lists has reaped a member, or has too many newcomers")
	}
	l.newcomers = append(l.newcomers, t.all[known:]...)
	if t.len() > known {
		l.changeOrder(known)
	}
	for _, m := range slices.Backward(l.newcomers) {
		t.names.slots[t.names.slotOf(m, t.all)] = 0
	}
	l.swap()
	cr.running = nil
}

// changeOrder gives the core the memberTable.ranked that all cores with the same newcomers share. Taking a newcomer
// in and out at each Resume would move half of that list. The core has added the members of all[known:] to its
// old list, which other cores still use, so changeOrder removes them there.
func (l *Loan) changeOrder(known int) {
	t, key := l.table, ""
	for _, m := range l.newcomers {
		key += m.node.Name + "\n"
	}
	old := t.byRank()
	if l.crowd.orders[key] == nil {
		l.crowd.orders[key] = append(make([]uint32, 0, cap(old)), old...)
	}
	t.ranked = l.crowd.orders[key]
	for _, m := range t.all[known:] {
		i, _ := t.search(old, m)
		old = slices.Delete(old, i, i+1)
	}
}
