package swim

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// A watch pings one member many times a second, and reports when the answers stop and when
// they come again. It never changes the state of the member.

const (
	MinWatchInterval     = 10 * time.Millisecond
	defaultWatchInterval = 100 * time.Millisecond

	// intervalPerMember is the shortest interval for each member that is heard. So a member gets at
	// most 1,000 pings a second, even if all others watch it.
	intervalPerMember = time.Millisecond

	maxWatched   = 32  // members that one node watches
	maxWatches   = 64  // watches of one member at one node
	watchPings   = 128 // pings that wait for an ack: those of 1.28 s at the shortest interval
	watchProbers = 8   // nodes that probe a silent member, on average, if all watch it
)

type watchError string

func (e watchError) Error() string { return string(e) }

// The errors of Core.Watch.
const (
	ErrUnknownMember  = watchError("memberlist: no other member has this name")
	ErrTooManyWatches = watchError("memberlist: too many watches")
)

// WatchParams are the numbers of memberlist.WatchConfig. The shell has checked them.
type WatchParams struct {
	Interval, Timeout, Pause time.Duration
	Phi                      float64
}

// WatchEvent has the fields of memberlist.WatchEvent.
type WatchEvent struct {
	Node   string
	Up     bool
	At     time.Time
	Silent time.Duration
	Phi    float64
	By     string
}

// WatchChange says that a watch has gone down or up.
type WatchChange struct {
	Watch *Watch
	Event WatchEvent
}

// Watch decides from the answers to one heartbeat whether the member is up.
type Watch struct {
	p          WatchParams
	deviations float64 // at which p.Phi is reached
	beat       *heartbeat
	up         bool
}

// heartbeat is the pings that all watches of one member share. It holds a name and not a
// member, because the member may be reaped and return.
type heartbeat struct {
	to       Endpoint
	watches  []*Watch
	floor    time.Duration // the shortest interval that the size of the cluster allows
	interval time.Duration // the shortest of all watches
	pings    []watchPing   // without an answer, oldest first
	pinged   time.Time     // the last ping
	answered time.Time     // the last answer, or the start
	excused  time.Duration // the part of the silence that is this node's fault
	probed   time.Time     // see maybeProbeWatched
	gaps     gaps
	rtts     samples[time.Duration]
	timer    deadline.Item[any] // the next ping or deadline; always set
}

type watchPing struct {
	seq  uint32
	sent time.Time
}

// Watch begins to watch another member that is alive or suspect. The watch is up at first.
func (c *Core) Watch(now time.Time, name string, p WatchParams) (*Watch, error) {
	m, h := c.table.named(name), c.heartbeats[name]
	switch {
	case m == nil || m == c.self || m.gone():
		return nil, ErrUnknownMember
	case h == nil && len(c.heartbeats) == maxWatched, h != nil && len(h.watches) == maxWatches:
		return nil, ErrTooManyWatches
	case h == nil:
		// The first ping waits, so that starting and stopping watches adds no pings.
		h = &heartbeat{to: m.endpoint(), pinged: now, answered: now}
		h.timer.Value = h
		c.timers.Set(now, &h.timer, now)
		if c.heartbeats == nil {
			c.heartbeats = map[string]*heartbeat{}
		}
		c.heartbeats[name] = h
	}
	w := &Watch{p: p, deviations: deviationsFor(p.Phi), beat: h, up: true}
	h.watches = append(h.watches, w)
	c.runHeartbeat(now, h)
	return w, nil
}

// Unwatch ends w. It must be called only once.
func (c *Core) Unwatch(w *Watch) {
	h := w.beat
	w.up = false
	h.watches = slices.DeleteFunc(h.watches, func(other *Watch) bool { return other == w })
	if len(h.watches) == 0 {
		c.forgetPings(h, len(h.pings))
		c.timers.Remove(&h.timer)
		delete(c.heartbeats, h.to.Name)
	}
}

// runHeartbeat sends the ping and takes overdue watches down, and sets the timer.
func (c *Core) runHeartbeat(now time.Time, h *heartbeat) {
	h.excused = now.Sub(h.answered) - h.silence(now)
	h.pace(now, c.heardMembers(now))
	if now.Sub(h.pinged) >= h.interval {
		c.pingWatched(now, h)
	}
	next := h.pinged.Add(h.interval)
	for _, w := range h.watches {
		if !w.up {
			continue
		}
		limit, by := w.limit()
		if due := h.answered.Add(h.excused + limit); !due.After(now) {
			c.setWatch(now, w, false, by)
			c.maybeProbeWatched(now, h)
		} else if due.Before(next) {
			next = due
		}
	}
	c.timers.Set(now, &h.timer, next)
}

// silence returns how long the member has been silent. The time by which the timer is overdue
// does not count, because this process did not run and sent no ping.
func (h *heartbeat) silence(now time.Time) time.Duration {
	return max(0, min(now.Sub(h.answered), h.timer.At().Sub(h.answered))-h.excused)
}

// pace sets the interval. If the interval becomes shorter, the silence shrinks in proportion,
// because the member has missed only the pings that were sent.
func (h *heartbeat) pace(now time.Time, members int) {
	old := h.interval
	h.floor = time.Duration(members) * intervalPerMember
	h.interval = h.watches[0].interval()
	for _, w := range h.watches[1:] {
		h.interval = min(h.interval, w.interval())
	}
	if h.interval < old {
		silence := now.Sub(h.answered) - h.excused
		h.excused += time.Duration(float64(silence) * (1 - float64(h.interval)/float64(old)))
	}
}

// pingWatched sends a ping without gossip, unless the member is gone.
func (c *Core) pingWatched(now time.Time, h *heartbeat) {
	h.pinged = now
	m := c.table.named(h.to.Name)
	if m == nil || m.gone() {
		return
	}
	if m.endpoint() != h.to { // another path
		c.forgetPings(h, len(h.pings))
		h.to, h.gaps, h.rtts = m.endpoint(), gaps{}, samples[time.Duration]{}
	}
	if len(h.pings) == watchPings {
		c.forgetPings(h, 1)
	}
	seq := c.awaitAck(h)
	h.pings = append(h.pings, watchPing{seq, now})
	c.sendPing(&m.node.Node, seq)
}

// forgetPings forgets the n oldest pings.
func (c *Core) forgetPings(h *heartbeat, n int) {
	for _, p := range h.pings[:n] {
		delete(c.awaited, p.seq)
	}
	h.pings = slices.Delete(h.pings, 0, n)
}

func (c *Core) heartbeatAcked(now, received time.Time, h *heartbeat, seq uint32) {
	i := slices.IndexFunc(h.pings, func(p watchPing) bool { return p.seq == seq })
	if !h.answered.After(h.pinged) { // one sample a ping, because acks come in a burst after a pause
		h.rtts.add(max(0, received.Sub(h.pings[i].sent)))
		h.gaps.add(float64(h.silence(now)) / float64(h.interval))
	}
	c.forgetPings(h, i+1)
	for _, w := range h.watches {
		c.setWatch(now, w, true, "answer")
	}
	h.answered, h.excused = now, 0
}

// watchedGone takes the watches of m down, because m is dead or has left.
func (c *Core) watchedGone(now time.Time, m *member) {
	if h := c.heartbeats[m.node.Name]; h != nil {
		c.forgetPings(h, len(h.pings))
		for _, w := range h.watches {
			c.setWatch(now, w, false, m.node.State.String())
		}
	}
}

// maybeProbeWatched probes a silent member, at most once in a ProbeInterval. In a large cluster only some
// watchers probe, chosen at random, because all members may be watching.
func (c *Core) maybeProbeWatched(now time.Time, h *heartbeat) {
	if c.p.ProbeInterval <= 0 || c.leaving || now.Sub(h.probed) < c.p.ProbeInterval {
		return
	}
	h.probed = now
	m := c.table.named(h.to.Name)
	if m.node.State == Alive && m.details().probe == nil && c.extraStarted < extraProbes && c.rng.IntN(c.table.live()) < watchProbers {
		c.extraStarted++
		c.startProbe(now, m)
	}
}

func (c *Core) setWatch(now time.Time, w *Watch, up bool, by string) {
	if w.up == up {
		return
	}
	w.up = up
	h := w.beat
	c.fx.Watches = append(c.fx.Watches, WatchChange{w, WatchEvent{
		Node: h.to.Name, Up: up, At: now, Silent: now.Sub(h.answered), Phi: w.phi(now.Sub(h.answered) - h.excused), By: by,
	}})
}

func (w *Watch) interval() time.Duration {
	return max(cmp.Or(w.p.Interval, defaultWatchInterval), w.beat.floor)
}

// expected returns the silence that phi takes for usual, and its deviation, in nanoseconds.
func (w *Watch) expected() (mean, deviation float64) {
	mean, deviation = w.beat.gaps.distribution()
	unit := float64(w.interval())
	return mean*unit + float64(cmp.Or(w.p.Pause, 3*w.interval())), deviation * unit
}

// limit returns the silence after which w goes down, and which detector says so.
func (w *Watch) limit() (limit time.Duration, by string) {
	timeout := max(cmp.Or(w.p.Timeout, 10*w.interval()+w.p.Pause), 3*w.interval())
	if w.p.Phi > 0 {
		mean, deviation := w.expected()
		if limit = time.Duration(mean + w.deviations*deviation); w.p.Timeout < 0 || limit < timeout {
			return limit, "phi"
		}
	}
	return timeout, "timeout"
}

func (w *Watch) phi(silence time.Duration) float64 {
	mean, deviation := w.expected()
	return phiAt((float64(silence) - mean) / deviation)
}

// Up reports whether the member answers.
func (w *Watch) Up() bool { return w.up }

// Phi returns the level of the present silence.
func (w *Watch) Phi(now time.Time) float64 { return w.phi(w.beat.silence(now)) }

// RTTs returns a copy of the last round trip times.
func (w *Watch) RTTs() []time.Duration { return slices.Clone(w.beat.rtts.values) }

// Node returns the name of the watched member.
func (w *Watch) Node() string { return w.beat.to.Name }

// Silent returns how long the member has not answered, without the time in which this node itself was at fault.
func (w *Watch) Silent(now time.Time) time.Duration { return w.beat.silence(now) }
