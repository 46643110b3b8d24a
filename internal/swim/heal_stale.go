package swim

import (
	"slices"
	"time"
)

// When most members are killed and come back at new addresses, a seed hands out their old addresses until it has
// declared these dead. A node with such a table gossips and exchanges tables with nobody, and hears nothing. So a node
// whose probes fail one after the other soon after Join asks its seeds for their tables again.
const (
	staleFailures = 3           // failed probes in a row
	staleTime     = time.Minute // after Join
)

// renewTable follows a failed probe. It tries the seeds as if they had forgotten this node.
func (c *Core) renewTable(now time.Time) {
	if c.doubt.failed < staleFailures || c.overloaded() {
		return
	}
	for i := range c.heal.seeds {
		s := &c.heal.seeds[i]
		there := slices.IndexFunc(s.residents, func(r resident) bool { return r.name != c.p.Name && !c.isAway(r) })
		if there >= 0 && s.forgot == "" && now.Sub(s.active) < staleTime {
			s.forgot = s.residents[there].name
			c.hurrySeed(s)
			c.planSeeds(now)
		}
	}
}
