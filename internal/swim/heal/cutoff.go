package heal

import (
	"slices"
	"time"
)

// A new member may be the replacement of a failed one even if it joined up to newMemberTime before
// the failure. Kubernetes kills the old pod after 30 s.
const newMemberTime = 45 * time.Second

// cutOffFor is how long a silent seed is reported as cut off. A host that was switched off looks
// the same, and must not make a whole cluster report a problem for days.
const cutOffFor = time.Hour

// SeedFailed records why an attempt at the seed arg has failed. A closed port shows that the
// process there has ended.
func (h *Search) SeedFailed(arg string, portClosed bool) {
	if s := h.seedOf(arg); s != nil {
		s.mayRun = !portClosed
	}
}

// SeedsCutOff reports whether a partition seems to separate this node from its seeds. That is so if
// each seed's member was declared dead, may still be running, and has not been replaced. Seeds that
// have never answered are ignored.
//
// Any new member that restores the cluster's size is taken as the replacement. So the result misses
// a split while the cluster grows. It is wrongly true if the replacement joined more than
// newMemberTime before the failure.
func (h *Search) SeedsCutOff(now time.Time) (cutOff bool) {
	for i := range h.seeds {
		s := &h.seeds[i]
		fellSilent := func(l lost) bool { return !l.crashed && s.had(l.node.Name) && now.Sub(l.since) < cutOffFor }
		switch {
		case s.mayRun && h.table.Live() < s.fullSize && slices.ContainsFunc(h.lost, fellSilent):
			cutOff = true
		case s.Answered:
			return false
		}
	}
	return cutOff
}

// maxArrivals limits the recent joins that are remembered, to tell whether a failed seed has been
// replaced. A few suffice, because that takes only one join.
const maxArrivals = 16

// arrival is the join of a member. It is stored here because the member list cannot tell a join
// from a refutation.
type arrival struct {
	name string
	at   time.Time
}

// Joined records that a member has joined or returned.
func (h *Search) Joined(now time.Time, name string) {
	h.arrivals = slices.DeleteFunc(h.arrivals, func(a arrival) bool { return a.name == name })
	if len(h.arrivals) == maxArrivals {
		h.arrivals = slices.Delete(h.arrivals, 0, 1)
	}
	h.arrivals = append(h.arrivals, arrival{name, now})
}

// established counts the alive and suspect members that have not joined within newMemberTime.
func (h *Search) established(now time.Time) int {
	count := h.table.Live()
	for _, a := range h.arrivals {
		if m := h.table.Peek(a.name); m != nil && !m.Gone() && now.Sub(a.at) < newMemberTime {
			count--
		}
	}
	return count
}
