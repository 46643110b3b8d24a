package heal

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// newcomerTime is how long before a member's loss its successor may have joined. Kubernetes kills a pod after 30 s.
const newcomerTime = 45 * time.Second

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

// established counts the living members that are no newcomers.
func (h *Search) established(now time.Time) int {
	count := h.table.Live()
	for _, m := range h.table.All() {
		if m.State() == swim.Alive && h.table.StateAge(now, m) < newcomerTime {
			count--
		}
	}
	return count
}
