package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
)

// gossipTargets returns random members for a gossip round. It includes members that have been dead
// for less than GossipToTheDeadTime, because they may still refute. It skips unverified members,
// but pings one of them to find out. full says that the last packet had no room for all updates.
func (c *Core) gossipTargets(now time.Time, full bool) []*member {
	pinged, packets := false, c.p.GossipNodes
	if full && c.pacer.ManyHaveCrashed() {
		// Send twice as many packets. Otherwise dead messages would replace the queued suspect
		// messages before those have reached all members.
		packets *= 2
	}
	eligible := func(m *member) bool {
		if !c.getsGossip(now, m) {
			return false
		}
		verified := c.isVerified(now, m)
		if !verified && !pinged {
			pinged = c.checkReachability(now, m)
		}
		return verified
	}
	return c.preferZone(c.choose(packets, eligible), 0, eligible)
}

// getsGossip reports whether m should get gossip now.
func (c *Core) getsGossip(now time.Time, m *member) bool {
	switch {
	case m == c.self || m.State() == swim.Left:
		return false
	case len(c.busy) > 0 && c.busy[m.Endpoint()]: // earlier gossip to m is still being written
		return false
	case c.health.IsolationTimedOut(now) && !c.leaving:
		// This node has received nothing for so long that it declares everybody dead. If it can
		// still send, its gossip would make every healthy member refute.
		return false
	case m.State() != swim.Alive && c.pacer.ManyHaveCrashed():
		return false
	case m.State() == swim.Dead:
		return c.table.StateAge(now, m) <= c.p.GossipToDead
	}
	return true
}

// Select sets which members the following inputs may choose for gossip and push/pulls.
func (c *Core) Select(sel swim.Selection) { c.selection = sel }

// choose returns up to k random members that are eligible and that the program's selection allows.
// The selection's preferred member comes first if it is eligible.
func (c *Core) choose(k int, eligible func(*member) bool) []*member {
	pool := c.selection.Pool
	preferred := c.table.Named(c.selection.Preferred)
	if pool == nil && preferred == nil {
		return c.table.Pick(k, c.rng, eligible)
	}
	first := preferred != nil && k > 0 && eligible(preferred)
	if first {
		k--
	}
	picked := c.table.Pick(k, c.rng, func(m *member) bool {
		chosenAlready := first && m == preferred
		return eligible(m) && c.selection.Allows(m.Name()) && !chosenAlready
	})
	if first {
		return c.table.Lead(preferred)
	}
	return picked
}

// patternTarget returns the member that gets packet i of a round, or nil if a random member gets
// it.
//
// If all targets were random, and each node sent an update λ times, the update would miss a member
// with probability e^-λ. So every second transmission, starting with the first, follows a pattern:
// it goes to the member at a fixed distance after this node in the order of ranks (name hashes),
// skipping members that are gone. All nodes use the same distance for the same transmission, and
// change it every PatternLasts. So each member is the target of equally many nodes, and misses the
// update only if all of them miss it. If the new updates do not fit into one packet, the rest go to
// the same member.
func (c *Core) patternTarget(now time.Time, i, limit int, hasUpdates bool) *member {
	if !c.followsPattern() {
		return nil
	}
	var step int
	sent := c.gossip.LeastSent()
	sendsUpdates := hasUpdates && sent >= 0
	switch {
	case sendsUpdates && sent%gossip.PatternStep == 0:
		step = sent / gossip.PatternStep
	case hasUpdates && sent == anywhereEvery && c.prefersZone():
		// Like step 0, this step chooses among the members of all zones.
		step = anywhereEvery
	case !sendsUpdates && c.p.UserGossip && i%gossip.PatternStep == 0:
		step = c.pacer.UserStep()
	default:
		return nil
	}
	return c.memberAtStep(now, step, limit)
}

// memberAtStep returns the member that patternTarget's fixed sequence of targets has at this step,
// or nil if that member gets no gossip. limit is how often an update is sent.
func (c *Core) memberAtStep(now time.Time, step, limit int) *member {
	steps := (limit + gossip.PatternStep - 1) / gossip.PatternStep
	m := c.patternMember(step, func(members int) int { return gossip.PatternDistance(now, step, steps, members) })
	if !c.getsGossip(now, m) || !c.isVerified(now, m) {
		return nil
	}
	return m
}

// followsPattern reports whether gossip targets may be chosen by their position in the order of
// name hashes, instead of at random.
func (c *Core) followsPattern() bool {
	inCluster := c.table.Live() >= 2 && c.self != nil
	userSelects := c.selection.Pool != nil || c.selection.Preferred != ""
	return inCluster && c.p.Has(swim.MechPattern) && !userSelects
}

// roundRobinTarget picks members in turn, for a gossip round that needs fewer packets than usual.
// It returns the target of packet i, or nil if a random member gets it.
//
// Random targets may repeat from one such round to the next. In a small cluster, a broadcast would
// then reach some members twice and others never.
func (c *Core) roundRobinTarget(now time.Time, i int) *member {
	if !c.followsPattern() {
		return nil
	}
	staysInZone := i%anywhereEvery != 0 && c.prefersZone()
	if staysInZone {
		return nil
	}
	m := c.table.PresentAfter(c.self, c.pacer.NextDistance(c.rng))
	if !c.getsGossip(now, m) || !c.isVerified(now, m) {
		return nil
	}
	return m
}
