package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// earlyExchange is a push/pull with the user state outside the regular rounds, after a sign that
// this node has missed gossip. reconcile.EarlyState keeps the signs.
type earlyExchange struct{}

// HasUserState records that the program has a user state. Without one, this node begins no
// earlyExchange.
func (c *Core) HasUserState() { c.reconcile.Early.HasState() }

// observeReturn is called before m joins or returns. It records a sign if this node had declared m
// dead.
func (c *Core) observeReturn(now time.Time, m *member) {
	if !c.heal.Reconnects(m.Name()) {
		return
	}
	var diedAt time.Time
	if reaped := m.Record() == &c.unknown; !reaped {
		diedAt = now.Add(-c.table.StateAge(now, m))
	}
	c.reconcile.Early.Returned(now, m.Name(), diedAt)
}

// reviewSigns updates the signs of missed gossip, once in each ProbeInterval. An overload causes
// the same signs. They are then dropped and not postponed, because the exchanges could bring the
// overload back.
func (c *Core) reviewSigns(now time.Time) {
	c.reconcile.Early.Tick(now, c.health.Silence(now))
	if !c.mayRepair() {
		c.reconcile.Early.Dismiss()
	}
}

// exchangeStateEarly begins an earlyExchange with m, which has answered a probe, if one is due.
func (c *Core) exchangeStateEarly(now time.Time, m *member) {
	usable := c.mayRepair() && c.isUsablePeer(now, m) && c.selection.Allows(m.Name())
	if usable && c.reconcile.Early.Due(now, m, c.reconcile.Interval()) {
		d := swim.Dial{Kind: swim.DialPushPull, To: m.Endpoint(), DeltaSync: c.reconcile.UsesDeltaSync(), User: true}
		c.dial(now, d, earlyExchange{})
	}
}

// onDialed has nothing to do: after a failure, the regular push/pulls bring the state.
func (earlyExchange) onDialed(*Core, time.Time, dialResult) {}
