package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/reconcile"
)

// pushPullRound begins a push/pull with a random member. A node that has left begins none,
// because it gets no gossip and its table is out of date.
func (c *Core) pushPullRound(now time.Time) {
	if c.p.PushPullInterval <= 0 || c.leaving {
		return
	}
	lacksKeys := false
	if !c.reconcile.Extra() {
		c.gossip.Trim()
		lacksKeys = c.p.Identity.On && slices.ContainsFunc(c.table.All(), func(m *member) bool { return m != c.self && !m.Gone() && !c.keyed(m) })
	}
	d, nodes := c.reconcile.Begin(now, lacksKeys)
	targets := c.pushPullTargets(now, nodes)
	if len(targets) == 0 {
		c.pushPullAt(now, now.Add(c.reconcile.Interval()))
		return
	}
	// Dialed sets the timer again when all of these have ended. So rounds never overlap.
	for _, m := range targets {
		c.reconcile.Opened()
		d.To = m.Endpoint()
		c.dial(now, d, nil)
	}
}

// pushPullTargets returns up to k random members to exchange tables with.
func (c *Core) pushPullTargets(now time.Time, k int) []*member {
	eligible := func(m *member) bool { return c.isUsablePeer(now, m) }
	targets := c.choose(k, eligible)
	if c.prefersZone() {
		c.preferZone(targets, c.rng.IntN(anywhereEvery), eligible)
	}
	return targets
}

// isUsablePeer reports whether m is another member that can be asked for its table or for help.
func (c *Core) isUsablePeer(now time.Time, m *member) bool {
	return m != c.self && m.State() == swim.Alive && c.isVerified(now, m)
}

// roundEnded plans the next round.
func (c *Core) roundEnded(now time.Time) {
	c.pushPullAt(now, c.reconcile.Ended(now))
	c.planSooner(now)
}

// pushPullAt makes the next round a regular one, at that time.
func (c *Core) pushPullAt(now, due time.Time) {
	c.reconcile.Regular(due)
	c.timers.Set(now, &c.rounds[roundPushPull], due)
}

// planSooner puts a round before the next one, if one is wanted and there is time for it.
func (c *Core) planSooner(now time.Time) {
	if t := &c.rounds[roundPushPull]; t.Scheduled() {
		if due, ok := c.reconcile.Sooner(now, t.At()); ok {
			c.timers.Set(now, t, due)
		}
	}
}

// expediteSync asks for rounds at that pace, and plans the first one.
func (c *Core) expediteSync(now time.Time, speed reconcile.Speed) {
	c.reconcile.Expedite(now, speed)
	c.planSooner(now)
}

// syncAgain schedules a second exchange soon after the first one that brought members.
func (c *Core) syncAgain(now time.Time) {
	if c.rounds[roundPushPull].Scheduled() {
		if due, ok := c.reconcile.AfterJoin(now); ok {
			c.pushPullAt(now, due)
		}
	}
	if c.reconcile.InMassJoin() { // a storm does not wait for that exchange
		c.planSooner(now)
	}
}

// When two clusters become one, the members of a small part hear of the other part from one node only. Most of
// that node's gossip goes to the other part, which needs none of it, and a member that it misses would wait for its
// next push/pull. So that node exchanges tables with some members of its own part at once.
// Repairs take seconds, and older members make none: see TestMergerIsKnownAtOnce.

// mergerPeers is how many members get such a push/pull. In a larger part, their gossip reaches the rest.
const mergerPeers = 4

// OwnPart returns the members for SyncAfterMerger. It must be called before the other cluster's table is merged.
func (c *Core) OwnPart(now time.Time) (some []swim.Endpoint) {
	if c.p.PushPullInterval <= 0 || c.leaving || c.health.Overloaded() {
		return nil
	}
	for _, m := range c.pushPullTargets(now, mergerPeers) {
		some = append(some, m.Endpoint())
	}
	return some
}

// SyncAfterMerger begins a push/pull with each of these members. These belong to no round, and carry no user state.
func (c *Core) SyncAfterMerger(now time.Time, members []swim.Endpoint) {
	for _, to := range members {
		c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: to, Peek: true}, nil)
	}
}

// ShareState begins a push/pull with the user state, with each of these members that can still be asked.
func (c *Core) ShareState(now time.Time, names []string) {
	if c.p.PushPullInterval <= 0 || c.leaving {
		return
	}
	for _, name := range names {
		if m := c.table.Named(name); m != nil && c.isUsablePeer(now, m) {
			c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: m.Endpoint(), Peek: true, User: true}, nil)
		}
	}
}

// repairBroadcasts begins the push/pull that reconcile.Reconciler.UserStateSyncDue asks for. It belongs
// to no round, because its partner may be cut off too. The partner's table is read first: a process
// that has restarted there must get no user state before its Join says what to do with old events.
func (c *Core) repairBroadcasts(now time.Time) {
	due := c.reconcile.UserStateSyncDue(now)
	if !due || c.leaving || c.health.Overloaded() {
		return
	}
	for _, m := range c.pushPullTargets(now, 1) {
		c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: m.Endpoint(), Peek: true, DeltaSync: c.reconcile.UsesDeltaSync(), User: true}, nil)
	}
}
