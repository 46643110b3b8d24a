package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Streams take half of the processor time of a mass start, and most are in vain while the tables still grow. So a
// starved node waits for a lull in the newcomers. Then it compares its table once, and not three times:
//
//	newcomers   ▼▼ ▼▼▼ ▼               ▼
//	                   ├─ lull ─┤      ├─ lull ─┤
//	comparisons                 ●               ●
//
// The partner is the next member in the order of ranks. Random partners would leave a third of the members out.
// If the partner learns of a newcomer, it compares in its turn, so the news passes along a row of members that
// have missed it. After a failure, the usual rounds with random members follow.

// startsStarved reports whether these rules apply. A small cluster has few streams anyway. In a large one and under
// load, gossip leaves too much of the news to comparisons.
func (c *Core) startsStarved(now time.Time) bool {
	n := c.table.Live()
	return c.health.Starved() && c.stillStarting(now) && n > swim.FewMembers && n <= swim.ManyMembers && !c.pacer.Loaded()
}

// lullAt returns when the lull is long enough, unless a further newcomer comes.
func (c *Core) lullAt(now time.Time) time.Time {
	if !c.startsStarved(now) {
		return now
	}
	all := c.table.All()
	return now.Add(min(2*c.health.Patience(), c.p.ShortestSuspicion(len(all))) - c.table.StateAge(now, all[len(all)-1]))
}
