package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/watch"
)

// heartbeat pings a member that the program watches (Core.Watch), once per interval over UDP,
// unless the member is dead or has left. All watches of a member share one heartbeat. Package watch
// evaluates the acks.
type heartbeat struct{ *watch.Heartbeat[timerHandler] }

// Watch begins to watch another member that is alive or suspect. The watch starts in the state up.
func (c *Core) Watch(now time.Time, name string, p swim.WatchParams) (swim.Watch, error) {
	m := c.table.Named(name)
	if m == nil || m == c.self || m.Gone() {
		return nil, swim.ErrUnknownMember
	}
	w, err := c.heartbeats.Add(now, m.Endpoint(), p)
	if err != nil {
		return nil, err
	}
	h := heartbeat{w.Heartbeat()}
	if !h.Timer.Scheduled() {
		h.Timer.Value = h
		c.timers.Set(now, &h.Timer, now)
	}
	h.onTimer(c, now)
	return w, nil
}

// Unwatch ends a watch. It must be called only once.
func (c *Core) Unwatch(watched swim.Watch) {
	w := watched.(*watch.Watch[timerHandler])
	if c.heartbeats.Remove(w) {
		h := heartbeat{w.Heartbeat()}
		h.forgetPings(c, len(h.Pings()))
		c.timers.Remove(&h.Timer)
	}
}

// onTimer sends a ping if one is due, marks the watches with overdue acks as down, and sets the
// timer again.
func (h heartbeat) onTimer(c *Core, now time.Time) {
	if h.PingIsDue(now, c.verifiedMembers(now)) {
		h.send(c, now)
	}
	next, wentDown := h.Evaluate(now, &c.fx.Watches)
	if wentDown {
		h.maybeProbe(c, now)
	}
	c.timers.Set(now, &h.Timer, next)
}

// send sends a ping without gossip, unless the member is gone.
func (h heartbeat) send(c *Core, now time.Time) {
	if m := c.table.Named(h.Name()); m != nil && !m.Gone() {
		h.forgetPings(c, h.SetTarget(m.Endpoint()))
		seq := c.awaitAck(h)
		h.Pinged(now, seq)
		c.sendPing(&m.Record().Node, seq)
	}
}

// forgetPings forgets the n oldest pings.
func (h heartbeat) forgetPings(c *Core, n int) {
	for _, p := range h.Pings()[:n] {
		delete(c.awaited, p.Seq)
	}
	h.Forget(n)
}

// watchedGone marks the watches of m as down, because m is dead or has left.
func (c *Core) watchedGone(now time.Time, m *member) {
	if beat := c.heartbeats[m.Name()]; beat != nil {
		h := heartbeat{beat}
		h.forgetPings(c, len(h.Pings()))
		h.Gone(now, m.State(), &c.fx.Watches)
	}
}

// watchProbers is how many nodes, on average, probe a member that misses its heartbeats, if all
// nodes watch it.
const watchProbers = 8

// maybeProbe probes a silent member, at most once in a ProbeInterval. In a large cluster only some
// watchers probe, chosen at random, because all members may be watching.
func (h heartbeat) maybeProbe(c *Core, now time.Time) {
	if c.p.ProbeInterval <= 0 || c.leaving || !h.MayProbe(now, c.p.ProbeInterval) {
		return
	}
	m := c.table.Named(h.Name())
	needsProbe := m.State() == swim.Alive && detailsOf(m).probe == nil
	if needsProbe && c.extraStarted < extraProbes && c.rng.IntN(c.table.Live()) < watchProbers {
		c.extraStarted++
		c.startProbe(now, m)
	}
}

func (h heartbeat) onAck(c *Core, now time.Time, in *swim.Message) {
	finished := h.Acked(now, in.Received, in.Ack.SeqNo, &c.fx.Watches)
	h.forgetPings(c, finished)
}

func (h heartbeat) onNack(*Core, time.Time, swim.Endpoint) {}

func (h heartbeat) onSendFailed(*Core, time.Time, uint32) {}

func (h heartbeat) count(w *waits, _ uint32) { w.heartbeats++ }
