package core

import "time"

// A node that was cut off or paused for minutes still lists the members that have gone meanwhile, and the others have
// forgotten those. If its table brought them back, every member would list them until a new suspicion has run out.
// So after such a silence all other members are stale. Push/pulls leave a stale member out, until it answers a
// probe or another node says that it is alive. One round of probes therefore ends that.

// silentProbes is how many ProbeIntervals a silence lasts at least. A working node receives something in each.
const silentProbes = 10

// hasBeenSilent reports whether nothing has arrived for as long as the others remember a dead member.
func (c *Core) hasBeenSilent(now time.Time) bool {
	limit := max(c.p.GossipToDead, silentProbes*c.p.ProbeInterval)
	return c.p.ProbeInterval > 0 && c.health.Silence(now) > limit
}

func (c *Core) markAllStale() {
	for _, m := range c.table.All() {
		if m != c.self && !m.Gone() {
			editDetails(m, func(r details) details { r.stale = true; return r })
		}
	}
}

func markFresh(m *member) {
	if detailsOf(m).stale {
		editDetails(m, func(r details) details { r.stale = false; return r })
	}
}
