package heal

import (
	"slices"
	"time"
)

// newMemberTime is how long before a member's loss its successor may have joined. Kubernetes kills a pod after 30 s.
const newMemberTime = 45 * time.Second

// cutOffFor is how long a silent seed counts as cut off. A host that was switched off looks the same, and must not
// leave a whole cluster with a problem for days.
const cutOffFor = time.Hour

// SeedFailed says why an attempt at the seed arg has failed. A closed port shows that the process there has ended.
func (h *Search) SeedFailed(arg string, portClosed bool) {
	if s := h.seedOf(arg); s != nil {
		s.mayRun = !portClosed
	}
}

// SeedsCutOff reports whether each argument of Join leads to a lost member that may still run, and has no successor.
// A seed that has never answered does not count, because it is no sign that a rollout has replaced the seeds.
//
// Any new member that restores the cluster's size counts as a successor. So the result misses a
// split while the cluster grows, and is wrongly true if the successor joined more than newMemberTime
// before the loss.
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

// maxArrivals bounds the joins that are remembered. One is enough to replace a seed.
const maxArrivals = 16

// arrival is the join of a member. The table cannot tell it from a refutation.
type arrival struct {
	name string
	at   time.Time
}

// Joined notes that a member has joined or returned.
func (h *Search) Joined(now time.Time, name string) {
	h.arrivals = slices.DeleteFunc(h.arrivals, func(a arrival) bool { return a.name == name })
	if len(h.arrivals) == maxArrivals {
		h.arrivals = slices.Delete(h.arrivals, 0, 1)
	}
	h.arrivals = append(h.arrivals, arrival{name, now})
}

// established counts the living members that are no newcomers.
func (h *Search) established(now time.Time) int {
	count := h.table.Live()
	for _, a := range h.arrivals {
		if m := h.table.Peek(a.name); m != nil && !m.Gone() && now.Sub(a.at) < newMemberTime {
			count--
		}
	}
	return count
}
