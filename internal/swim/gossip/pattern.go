package gossip

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// Random targets would miss a member now and then. So some packets follow a pattern: they go to the member at a
// fixed distance behind this node in the order of ranks. All nodes use the same distances at the same time.

// PatternDistance returns the distance that all nodes use now for one of the steps, if the pattern runs through that number of members.
func PatternDistance(now time.Time, step, steps, members int) int {
	pattern := uint64(now.UnixNano() / int64(PatternLasts))
	// Knuth's multiplicative hash.
	h := (pattern*uint64(steps) + uint64(step)) * 0x9e3779b97f4a7c15
	return 1 + int(h>>32%uint64(members-1))
}

// PatternStep is how many transmissions there are for each one that follows the pattern.
// Random ones are faster, because fewer of them reach members that know the update.
const PatternStep = 2

// MinUserSteps keeps two rounds in a row from having the same targets.
const MinUserSteps = 4

// PatternLasts is how long all nodes use the same distances. Updates spread in much less
// time, and a bad pattern does not last long enough to do harm.
const PatternLasts = 10 * time.Second

// UserStep returns the step of the pattern for the next packet that has only broadcasts. Only the Delegate knows how
// often a broadcast was sent. So the distances take turns. There are few of them, so that a broadcast in a
// TransmitLimitedQueue meets each of them.
func (p *Pacer) UserStep() int {
	p.user.step = (p.user.step + 1) % max(MinUserSteps, transmit.SteppedLimit(p.params.RetransmitMult, p.table.Live())/PatternStep)
	return p.user.step
}

// NextDistance returns the distance of the member whose turn it is in a shortened round. Each node begins at a random
// distance, or updates would only creep from neighbour to neighbour.
func (p *Pacer) NextDistance(rng *rand.Rand) int {
	if p.user.distance == 0 {
		p.user.distance = rng.Int()
	}
	p.user.distance = 1 + p.user.distance%(p.table.Live()-1)
	return p.user.distance
}
