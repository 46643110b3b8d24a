package heal

import (
	"slices"
	"time"
)

// A seed that is killed may restart before any member has missed it. It then answers pings, but
// knows none of the members that send them. It cannot join them, because they may be another
// cluster whose member had its name and address. So it only reports in its acks that it does not
// know them, and the members that have it as a seed join it again.
//
// A seed whose UDP is blocked sends no such acks, and finds its cluster only with the next
// push/pull.

// Forgotten is called when a member's ack says that it does not know this node, so it has probably
// restarted. If that member is a seed, this node joins it again.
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

// When most members are killed and come back at new addresses, a seed hands out their old addresses
// until it has declared them dead. A node with such a member list reaches nobody by gossip or
// push/pull, and receives nothing. So a node whose probes keep failing soon after Join fetches the
// lists of its seeds again. The checksums in probes cannot detect this case, because they need a
// probe that is answered.
const (
	staleFailures = 3           // failed probes in a row
	staleTime     = time.Minute // how long after Join the rule applies
)

// RenewTable joins a seed again to get a fresh member list, if probes keep failing soon after Join.
// failures is how many have failed in a row. It reports whether it has found a seed to retry.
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
