package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// founder decides when an epoch begins. Members that get no lease report to the lowest name in sight, and that
// member decides.
type founder struct {
	*node
	expect  int
	reports map[string]report // state.MaxMembers at most
	order   *Founding         // of the program, while it runs
	ended   uint64            // counts the orders

	helloAt, judgeAt time.Duration
	stuckSince       time.Duration // since when all in sight have been without a lease
}

type report struct {
	*wire.Message
	at time.Duration
}

// Founding is a call of Found.
type Founding struct {
	Done   bool
	Holder string // the member whose lease has prevented it
	until  time.Duration
}

func (f *founder) reset() {
	clear(f.reports)
	f.stuckSince = 0
}

func (f *founder) handleReport(m *wire.Message) {
	if _, known := f.reports[m.From]; known || len(f.reports) < state.MaxMembers {
		f.reports[m.From] = report{m, f.now}
	}
	f.judgeAt = min(f.judgeAt, f.now+f.outline.Lease/60)
	if m.Has(wire.Leased) {
		if f.stuckSince = 0; f.order != nil {
			f.endOrder(m.From)
		}
	}
}

// run returns the number of members with which to found an epoch now, or 0.
func (f *founder) run(served bool, hello func() *wire.Message) (size int) {
	lease := f.outline.Lease
	if f.order != nil {
		return f.runOrder(hello)
	}
	if !served && f.every(&f.helloAt, lease/6) {
		f.send(f.peers[0], hello())
		f.send(f.peers[f.rand.IntN(len(f.peers))], hello()) // it answers if it knows more
	}
	if len(f.reports) == 0 || !f.every(&f.judgeAt, lease/2) {
		return 0
	}
	maps.DeleteFunc(f.reports, func(_ string, r report) bool { return f.now-r.at > lease/2 })
	return f.judge()
}

func (f *founder) runOrder(hello func() *wire.Message) (size int) {
	if hello().Has(wire.Leased) { // its own answer may wait for the disk
		f.endOrder(f.self.Name)
		return 0
	}
	if f.every(&f.helloAt, f.outline.Lease/20) {
		for _, name := range f.peers {
			ask := hello()
			ask.Flags |= wire.Ask
			f.send(name, ask)
		}
	}
	if !f.due(f.order.until) {
		return 0
	}
	f.endOrder("")
	for _, r := range f.reports {
		if !r.Has(wire.Unfit | wire.Leaving) {
			size++
		}
	}
	return max(1, size)
}

func (f *founder) endOrder(holder string) {
	f.order.Done, f.order.Holder = true, holder
	f.order, f.ended = nil, f.ended+1
}

// judge is the rule for founding without an operator.
func (f *founder) judge() (size int) {
	if size = f.gathered(); size == 0 {
		f.stuckSince = 0
		return 0
	}
	f.stuckSince = cmp.Or(f.stuckSince, f.now)
	seats := f.outline.Seats
	absent := count(seats, func(s state.Seat) bool { return !f.inSight(s.Name) })
	switch {
	case len(seats)-count(seats, f.emptied) <= len(seats)/2: // there is no committee, or it can never decide again
		return size
	case absent <= len(seats)/2 && slices.ContainsFunc(slices.Concat(seats, f.outline.Outgoing), f.emptied) && f.now-f.stuckSince > 3*f.outline.Lease:
		// Voters have lost their state while the committee changed, and the rest cannot elect. The first view
		// waits until all in sight have given up their seats.
		return len(f.peers)
	}
	return 0
}

// gathered returns how many members a founding needs, if all in sight report here and are that many. Otherwise it
// returns 0. A group that was larger than Expect may be running on its other members, so all of them are needed.
func (f *founder) gathered() int {
	expect, founders := 0, 0
	for _, name := range f.peers {
		r, ok := f.reports[name]
		if !ok || r.Has(wire.Unfit|wire.Leaving) {
			return 0
		}
		if r.Expect > 0 {
			expect, founders = max(expect, r.Expect), founders+1
		}
	}
	if f.peers[0] != f.self.Name || founders < max(1, expect) || len(f.peers) < f.outline.Size {
		return 0
	}
	return max(expect, f.outline.Size)
}

// emptied reports whether a voter has come back without its state.
func (f *founder) emptied(s state.Seat) bool {
	r, ok := f.reports[s.Name]
	return ok && r.Disk != s.Disk
}

func count[T any](all []T, counts func(T) bool) (n int) {
	for _, x := range all {
		if counts(x) {
			n++
		}
	}
	return n
}
