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
func (c *Core) patternTarget(now time.Time, i, limit int, news, random bool) *member {
	n := c.table.live()
	if random || !c.followsPattern() {
		return nil
	}
	var step int
	switch sent := c.gossip.leastSent(); {
	case news && sent >= 0 && sent%patternStep == 0:
		step = sent / patternStep
	case news && sent == anywhereEvery && c.nearMembers() != nil:
		step = anywhereEvery // patternMember takes this step among all members, like step 0: see zones.go
	case (!news || sent < 0) && c.p.UserGossip && i%patternStep == 0:
		// Only the Delegate knows how often a broadcast was sent. So the distances take turns,
		// and are so few that a broadcast in a TransmitLimitedQueue meets each of them.
		c.userStep = (c.userStep + 1) % max(minUserSteps, transmit.SteppedLimit(c.p.RetransmitMult, n)/patternStep)
		step = c.userStep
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

// When broadcasts of the Delegate come faster than gossip carries them, each node sends most of them only once.
// A broadcast then walks from member to member, and stops at the first one that has it already. A random walk
// soon meets such a member. So packets with only first transmissions follow one ring through all members.

// SetUserUnsent says how many bytes of the Delegate's broadcasts have never been sent. It is 0 if that is unknown.
func (c *Core) SetUserUnsent(bytes int) { c.userUnsent = bytes }

// floodTarget returns the next member of the ring, and how many packets of this round it gets.
// The ring changes every patternLasts, because the next member may be unreachable from this node.
func (c *Core) floodTarget(now time.Time) (m *member, packets int) {
	packets = c.userUnsent / max(1, c.p.PacketRoom)
	if packets == 0 || !c.followsPattern() || c.congestion.slow(now) {
		return nil, 0
	}
	distance := patternDistance(now, 0, 1, c.table.live())
	for gcd(distance, c.table.live()) > 1 { // or there would be several short rings
		distance--
	}
	m = c.table.presentAfter(c.self, distance)
	if m.node.State != Alive || !c.listens(now, m) || !c.heard(now, m) {
		return nil, 0
	}
	return m, packets
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
