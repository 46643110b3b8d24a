package core

import (
	"slices"
	"time"
)

// The files state*.go decide which state a member is in. Only four functions change the state:
// alive, beginSuspicion, markGone, and deadAgain, which corrects dead to left. Gossip, events
// and timers follow from them.
//
//	               alive, with a higher incarnation
//	            ┌──────────┬─────────┬────────┐
//	            ▼          │         │        │
//	unknown ► alive ──► suspect ──► dead ──► left
//	            │          │                  ▲
//	            └──────────┴──────────────────┘
//	             dead, from the member itself

// reap removes the members that have been gone for longer than GossipToTheDeadTime. It
// never removes this node. The next call is due when the next member is, but at least a
// second later, so that many departures together renumber the table only a few times.
func (c *Core) reap(now time.Time) {
	longest := time.Duration(-1) // how long a member that stays has been gone
	c.table.RemoveGone(func(m *member) bool {
		if m == c.self {
			return false
		}
		age := c.table.StateAge(now, m)
		if age > c.p.GossipToDead && c.claims.of(m) == nil { // a claim to the name is due as well
			c.dropUpdate(m) // if the name returns, it is another member
			c.gate.MemberRemoved()
			c.endOldAddressCheck(m)
			if !detailsOf(m).unverified { // otherwise it may have been invented
				c.reconcile.AddTombstone(now, m.Name(), m.Incarnation())
			}
			c.setUnverified(m, false)
			return true
		}
		longest = max(longest, age)
		return false
	})
	c.explained = slices.DeleteFunc(c.explained, func(m *member) bool { return c.table.Named(m.Name()) != m })
	if longest >= 0 {
		due := now.Add(c.p.GossipToDead + time.Nanosecond - longest)
		if soonest := now.Add(min(time.Second, c.p.GossipToDead)); due.Before(soonest) {
			due = soonest
		}
		c.timers.Set(now, &c.rounds[roundReap], due)
	}
}
