package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// listRepair is an anti-entropy sync outside the regular rounds, so that a missed update does not
// wait for the next push/pull. It begins when the acks of probes keep showing that the member lists
// differ, and exchanges the differences over TCP.
type listRepair struct{}

// repairList handles an ack in which m says that its member list differs from this node's. If such
// acks keep coming, it syncs the lists over TCP.
func (c *Core) repairList(now time.Time, m *member, difference uint32) {
	if !c.mayRepair() {
		return
	}
	isDue, first := c.reconcile.Differs(now, difference)
	if !isDue {
		return
	}
	// Prefer a peer in this node's zone only for the first repair. If the lists still differ after
	// that, the whole zone may have missed the update.
	staysNear := c.prefersZone() && first
	programChooses := c.selection.Pool != nil || c.selection.Preferred != ""
	peers := []*member{m}
	if staysNear || programChooses {
		peers = c.pushPullTargets(now, 1)
	}
	for _, to := range peers {
		c.trace(swim.TraceEvent{Kind: swim.TraceRepair, Node: to.Name()})
		c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: to.Endpoint(), DeltaSync: true}, listRepair{})
	}
}

// mayRepair reports whether this node takes part in repairs of differing member lists, both by
// starting them and by reporting differences in its acks.
func (c *Core) mayRepair() bool { return !c.leaving && !c.health.Overloaded() }

// onDialed has nothing to do: if the lists still differ, later acks say so.
func (listRepair) onDialed(*Core, time.Time, dialResult) {}
