package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
)

// gossipTargets returns random members for a round. Members dead for less than GossipToTheDeadTime
// get updates too, because they may still refute. Unheard members get no gossip, and one of them
// gets a reachability check. full says that the last packet had no room for all updates.
func (c *Core) gossipTargets(now time.Time, full bool) []*member {
	pinged, packets := false, c.p.GossipNodes
	if full && c.pacer.ManyHaveCrashed() {
		packets *= 2 // or the verdicts would replace the accusations before all members have heard these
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
	case len(c.busy) > 0 && c.busy[m.Endpoint()]: // earlier gossip to m is still under way
		return false
	case c.health.IsolationTimedOut(now) && !c.leaving:
		return false // if this node can still send, it would accuse every healthy member
	case m.State() != swim.Alive && c.pacer.ManyHaveCrashed():
		return false
	case m.State() == swim.Dead:
		return c.table.StateAge(now, m) <= c.p.GossipToDead
	}
	return true
}

// Select sets the selection for the next inputs.
func (c *Core) Select(sel swim.Selection) { c.selection = sel }

// choose returns up to k random members that are eligible and selected. The preferred
// member comes first if it is eligible.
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

// patternTarget returns the member that gets packet i of a round, or nil if a
// random one gets it.
//
// If all targets were random, and each node sent an update λ times, the update would
// miss a member with probability e^-λ. So every second transmission, from the first on,
// follows a pattern: its target is the member at a fixed distance behind this node in the
// order of ranks. Members that are gone do not count. All nodes use the same distance for
// the same transmission, and change it every PatternLasts. So each member is the target
// of equally many nodes, and misses the update only if all of them miss it. If what is new
// does not fit into one packet, the rest goes to the same member.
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
		step = anywhereEvery // patternMember takes this step among all members, like step 0: see zones.go
	case !sendsUpdates && c.p.UserGossip && i%gossip.PatternStep == 0:
		step = c.pacer.UserStep()
	default:
		return nil
	}
	return c.memberAtStep(now, step, limit)
}

// memberAtStep returns the target for one of the steps of the pattern, or nil if that member gets no gossip.
// limit is the transmit limit.
func (c *Core) memberAtStep(now time.Time, step, limit int) *member {
	steps := (limit + gossip.PatternStep - 1) / gossip.PatternStep
	m := c.patternMember(step, func(members int) int { return gossip.PatternDistance(now, step, steps, members) })
	if !c.getsGossip(now, m) || !c.isVerified(now, m) {
		return nil
	}
	return m
}

// followsPattern reports whether targets may be chosen by their rank.
func (c *Core) followsPattern() bool {
	inCluster := c.table.Live() >= 2 && c.self != nil
	userSelects := c.selection.Pool != nil || c.selection.Preferred != ""
	return inCluster && c.p.Has(swim.MechPattern) && !userSelects
}

// roundRobinTarget returns the member that gets packet i of a shortened round, or nil if a random one gets it.
//
// The targets of one round differ, but those of several short rounds would not if they were random. In a small cluster
// a broadcast would then go to some members twice and to others never. So the members take turns, in the order
// of ranks.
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
