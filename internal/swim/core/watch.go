package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/watch"
)

// Watch begins to watch another member that is alive or suspect. The watch is up at first.
func (c *Core) Watch(now time.Time, name string, p swim.WatchParams) (swim.Watch, error) {
	m := c.table.Named(name)
	if m == nil || m == c.self || m.Gone() {
		return nil, swim.ErrUnknownMember
	}
	w, err := c.heartbeats.Add(now, m.Endpoint(), p)
	if err != nil {
		return nil, err
	}
	h := w.Heartbeat()
	if !h.Timer.Scheduled() {
		c.timers.Set(now, &h.Timer, now)
	}
	c.runHeartbeat(now, h)
	return w, nil
}

// Unwatch ends a watch. It must be called only once.
func (c *Core) Unwatch(watched swim.Watch) {
	w := watched.(*watch.Watch)
	if h := w.Heartbeat(); c.heartbeats.Remove(w) {
		c.awaited.forgetPings(h, len(h.Pings()))
		c.timers.Remove(&h.Timer)
	}
}

// runHeartbeat sends the ping and takes overdue watches down, and sets the timer.
func (c *Core) runHeartbeat(now time.Time, h *watch.Heartbeat) {
	if h.PingIsDue(now, c.heardMembers(now)) {
		c.pingWatched(now, h)
	}
	next, wentDown := h.Judge(now, &c.fx.Watches)
	if wentDown {
		c.maybeProbeWatched(now, h)
	}
	c.timers.Set(now, &h.Timer, next)
}

// pingWatched sends a ping without gossip, unless the member is gone.
func (c *Core) pingWatched(now time.Time, h *watch.Heartbeat) {
	if m := c.table.Named(h.Name()); m != nil && !m.Gone() {
		c.awaited.forgetPings(h, h.Aim(m.Endpoint()))
		seq := c.awaitAck(h)
		h.Pinged(now, seq)
		c.sendPing(&m.Record().Node, seq)
	}
}

// forgetPings forgets the n oldest pings.
func (a awaited) forgetPings(h *watch.Heartbeat, n int) {
	for _, p := range h.Pings()[:n] {
		delete(a, p.Seq)
	}
	h.Forget(n)
}

// watchedGone takes the watches of m down, because m is dead or has left.
func (c *Core) watchedGone(now time.Time, m *member) {
	if h := c.heartbeats[m.Name()]; h != nil {
		c.awaited.forgetPings(h, len(h.Pings()))
		h.Gone(now, m.State(), &c.fx.Watches)
	}
}

// watchProbers is how many nodes probe a silent member, on average, if all watch it.
const watchProbers = 8

// maybeProbeWatched probes a silent member, at most once in a ProbeInterval. In a large cluster only some
// watchers probe, chosen at random, because all members may be watching.
func (c *Core) maybeProbeWatched(now time.Time, h *watch.Heartbeat) {
	if c.p.ProbeInterval <= 0 || c.leaving || !h.MayProbe(now, c.p.ProbeInterval) {
		return
	}
	m := c.table.Named(h.Name())
	if m.State() == swim.Alive && detailsOf(m).probe == nil && c.extraStarted < extraProbes && c.rng.IntN(c.table.Live()) < watchProbers {
		c.extraStarted++
		c.startProbe(now, m)
	}
}
