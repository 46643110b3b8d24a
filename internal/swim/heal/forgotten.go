package heal

import (
	"slices"
	"time"
)

// A seed that is killed may be back before any member has missed it. It then answers pings, and knows none of the
// members that send them. It cannot join them, because they may be another cluster whose member had its name and
// address. So it only says in its acks that it does not know them, and those that have it as a seed try it again.
//
// A seed whose UDP is blocked sends no such acks, and finds its cluster only with the next
// push/pull.

// Forgotten tries the seeds where a member was, because that member does not know this node.
func (h *Search) Forgotten(now time.Time, name string) {
	for i := range h.seeds {
		s := &h.seeds[i]
		stillTried := s.Answered && !s.since.IsZero()
		if stillTried && s.forgot == "" && s.had(name) {
			s.forgot, s.since = name, now
			h.expediteSeed(s)
		}
	}
	h.PlanSeeds(now)
}

// When most members are killed and come back at new addresses, a seed hands out their old addresses until it has
// declared these dead. A node with such a table gossips and exchanges tables with nobody, and hears nothing. So a node
// whose probes fail one after the other soon after Join asks its seeds for their tables again.
// Checksums cannot replace that, because they need a probe that is answered.
const (
	staleFailures = 3           // failed probes in a row
	staleTime     = time.Minute // after Join
)

// RenewTable follows that many failed probes in a row. It tries one more seed as if that had forgotten this node, and
// reports whether there was one.
func (h *Search) RenewTable(now time.Time, failures int) bool {
	if failures < staleFailures {
		return false
	}
	for i := range h.seeds {
		s := &h.seeds[i]
		there := slices.IndexFunc(s.nodes, func(r seedNode) bool { return r.name != h.p.Name && !h.isAway(r) })
		if there >= 0 && s.forgot == "" && now.Sub(s.active) < staleTime {
			s.forgot = s.nodes[there].name
			h.expediteSeed(s)
			h.PlanSeeds(now)
			return true
		}
	}
	return false
}
