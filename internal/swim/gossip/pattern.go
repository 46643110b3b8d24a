package gossip

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// Gossip to random targets misses a member now and then. So some packets follow a pattern: they go
// to the member at a fixed distance after this node in the order of ranks (hashes of the names).
// All nodes use the same distances at the same time, so every member is some node's target.

// PatternDistance selects a fixed gossip target: it returns how many positions after this node the
// target is, with the members ordered by name hash. All nodes get the same result at the same time.
// step, out of steps, says which of the fixed targets is wanted.
func PatternDistance(now time.Time, step, steps, members int) int {
	pattern := uint64(now.UnixNano() / int64(PatternLasts))
	// Knuth's multiplicative hash.
	h := (pattern*uint64(steps) + uint64(step)) * 0x9e3779b97f4a7c15
	return 1 + int(h>>32%uint64(members-1))
}

// One in PatternStep copies of an update goes to a fixed target, so that no member is missed. The
// others go to random members, which spreads it faster, because fewer of them know it already.
const PatternStep = 2

// MinUserSteps is the fewest fixed targets that the program's broadcasts rotate through. It keeps
// two gossip rounds in a row from having the same targets.
const MinUserSteps = 4

// PatternLasts is how often all nodes change their fixed gossip targets. It is long enough for an
// update to spread, and too short for a bad choice to do harm.
const PatternLasts = 10 * time.Second

// UserStep selects the fixed target for the next packet that has only the program's broadcasts.
// Only the Delegate knows how often a broadcast was sent, so the targets simply rotate. They are
// few enough that a broadcast in a TransmitLimitedQueue reaches each.
func (p *Pacer) UserStep() int {
	p.user.step = (p.user.step + 1) % max(MinUserSteps, transmit.SteppedLimit(p.params.RetransmitMult, p.table.Live())/PatternStep)
	return p.user.step
}

// NextDistance selects the next gossip target while a congested transport allows only few packets.
// It returns the target's distance from this node in the order of name hashes. Successive calls go
// through all members. They start at random, or updates would only move from neighbour to
// neighbour.
func (p *Pacer) NextDistance(rng *rand.Rand) int {
	if p.user.distance == 0 {
		p.user.distance = rng.Int()
	}
	p.user.distance = 1 + p.user.distance%(p.table.Live()-1)
	return p.user.distance
}
