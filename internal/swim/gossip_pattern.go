package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// patternTarget returns the member that gets packet i of a round, or nil if a
// random one gets it.
//
// If all targets were random, and each node sent a piece of news λ times, the news would
// miss a member with probability e^-λ. So every second transmission, from the first on,
// follows a pattern: its target is the member at a fixed distance behind this node in the
// order of ranks. Members that are gone do not count. All nodes use the same distance for
// the same transmission, and change it every patternLasts. So each member is the target
// of equally many nodes, and misses the news only if all of them miss it. If the new news
// does not fit into one packet, the rest goes to the same member.
func (c *Core) patternTarget(now time.Time, i, limit int, news bool) *member {
	n := c.table.live()
	if !c.followsPattern() {
		return nil
	}
	var step int
	switch sent := c.gossip.leastSent(); {
	case news && sent >= 0 && sent%patternStep == 0:
		step = sent / patternStep
	case news && sent == anywhereEvery && c.nearMembers() != nil:
		step = anywhereEvery // patternMember takes this step among all members, like step 0: see zones.go
	case (!news || sent < 0) && c.p.UserGossip && i%patternStep == 0:
		// Only the Delegate knows how often a broadcast was sent. So the distances take turns. There are few of them,
		// so that a broadcast in a TransmitLimitedQueue meets each of them.
		c.user.step = (c.user.step + 1) % max(minUserSteps, transmit.SteppedLimit(c.p.RetransmitMult, n)/patternStep)
		step = c.user.step
	default:
		return nil
	}
	return c.memberAtStep(now, step, limit)
}

// memberAtStep returns the target for one of the steps of the pattern, or nil if that member gets no gossip.
// limit is the transmit limit.
func (c *Core) memberAtStep(now time.Time, step, limit int) *member {
	steps := (limit + patternStep - 1) / patternStep
	m := c.patternMember(now, step, steps)
	if !c.listens(now, m) || !c.heard(now, m) {
		return nil
	}
	return m
}

// followsPattern reports whether targets may be chosen by their rank.
func (c *Core) followsPattern() bool {
	return c.table.live() >= 2 && c.self != nil && c.p.has(mechPattern) && c.selection.Pool == nil && c.selection.Preferred == ""
}

// patternDistance returns the distance that all nodes use now for one of the steps, if the pattern runs through that number of members.
func patternDistance(now time.Time, step, steps, members int) int {
	pattern := uint64(now.UnixNano() / int64(patternLasts))
	// Knuth's multiplicative hash.
	h := (pattern*uint64(steps) + uint64(step)) * 0x9e3779b97f4a7c15
	return 1 + int(h>>32%uint64(members-1))
}

// patternStep is how many transmissions there are for each one that follows the pattern.
// Random ones are faster, because fewer of them reach members that know the news.
const patternStep = 2

// minUserSteps keeps two rounds in a row from having the same targets.
const minUserSteps = 4

// patternLasts is how long all nodes use the same distances. News spreads in much less
// time, and a bad pattern does not last long enough to do harm.
const patternLasts = 10 * time.Second
