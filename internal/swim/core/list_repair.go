package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// listRepair is an anti-entropy sync outside the regular rounds. It begins when the acks of probes
// keep showing that the member lists differ. It compares the lists over TCP, and ends with the
// connection.
type listRepair struct{}

// repairList handles m's ack that its member list differs: see reconcile.Reconciler.Differs.
func (c *Core) repairList(now time.Time, m *member, difference uint32) {
	if !c.mayRepair() {
		return
	}
	isDue, first := c.reconcile.Differs(now, difference)
	if !isDue {
		return
	}
	// Only the first repair prefers the zone, because the whole zone may have missed the update.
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

// mayRepair reports whether this node begins repairs, and invites those of other nodes.
func (c *Core) mayRepair() bool { return !c.leaving && !c.health.Overloaded() }

// onDialed has nothing to do: if the lists still differ, later acks say so.
func (listRepair) onDialed(*Core, time.Time, dialResult) {}
