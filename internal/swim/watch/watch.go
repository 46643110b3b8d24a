// Package watch decides whether a watched member is up. A watch pings one member many times a second, and reports
// when the answers stop and when they come again. It never changes the state of the member. The watches of one
// member share their pings, the heartbeat. The core sends these.
package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
)

const (
	defaultWatchInterval = 100 * time.Millisecond

	// These count intervals: the defaults of Pause and Timeout, and the lower limit of Timeout.
	defaultPauseIntervals   = 3
	defaultTimeoutIntervals = 10
	minTimeoutIntervals     = 3

	// intervalPerMember is the shortest interval for each member that is heard. So a member gets at
	// most 1,000 pings a second, even if all others watch it.
	intervalPerMember = time.Millisecond

	maxWatched = 32  // members that one node watches; each takes about 25 KB
	maxWatches = 64  // watches of one member at one node
	watchPings = 128 // pings that wait for an ack: those of 1.28 s at the shortest interval
)

// Watch decides from the answers to one heartbeat whether the member is up.
type Watch[T any] struct {
	p          swim.WatchParams
	deviations float64 // at which p.Phi is reached
	beat       *Heartbeat[T]
	up         bool
}

// Heartbeat is the pings that all watches of one member share. It holds a name and not a
// member, because the member may be reaped and return. T is the type of the timer's Value, which
// the core sets.
type Heartbeat[T any] struct {
	to       swim.Endpoint
	watches  []*Watch[T]
	floor    time.Duration // the shortest interval that the size of the cluster allows
	interval time.Duration // the shortest of all watches
	pings    []Ping        // without an answer, oldest first
	pinged   time.Time     // the last ping
	answered time.Time     // the last answer, or the start
	excused  time.Duration // the part of the silence that is this node's fault
	probed   time.Time     // see MayProbe
	gaps     gaps
	rtts     samples[time.Duration]
	Timer    deadline.Item[T] // the next ping or deadline; the core keeps it set
}

type Ping struct {
	Seq  uint32
	sent time.Time
}

// Heartbeats holds the heartbeats of one node, by the name of the watched member.
type Heartbeats[T any] map[string]*Heartbeat[T]

// Add begins a watch of the member at to. The watch is up at first.
func (all *Heartbeats[T]) Add(now time.Time, to swim.Endpoint, p swim.WatchParams) (*Watch[T], error) {
	h := (*all)[to.Name]
	switch {
	case h == nil && len(*all) == maxWatched, h != nil && len(h.watches) == maxWatches:
		return nil, swim.ErrTooManyWatches
	case h == nil:
		// The first ping waits, so that starting and stopping watches adds no pings.
		h = &Heartbeat[T]{to: to, pinged: now, answered: now}
		if *all == nil {
			*all = Heartbeats[T]{}
		}
		(*all)[to.Name] = h
	}
	w := &Watch[T]{p: p, deviations: deviationsFor(p.Phi), beat: h, up: true}
	h.watches = append(h.watches, w)
	return w, nil
}

// Remove ends w, and reports whether its heartbeat ends with it.
func (all Heartbeats[T]) Remove(w *Watch[T]) (last bool) {
	h := w.beat
	w.up = false
	h.watches = slices.DeleteFunc(h.watches, func(other *Watch[T]) bool { return other == w })
	last = len(h.watches) == 0
	if last {
		delete(all, h.to.Name)
	}
	return last
}

// Name returns the name of the watched member.
func (h *Heartbeat[T]) Name() string { return h.to.Name }

// Pings returns the pings without an answer, the oldest first.
func (h *Heartbeat[T]) Pings() []Ping { return h.pings }

// Forget forgets the n oldest pings.
func (h *Heartbeat[T]) Forget(n int) { h.pings = slices.Delete(h.pings, 0, n) }

// PingIsDue reports whether the interval has passed, and then begins the next. members is how many members
// are heard. Judge must follow.
func (h *Heartbeat[T]) PingIsDue(now time.Time, members int) (due bool) {
	h.excused = now.Sub(h.answered) - h.silence(now)
	h.setInterval(now, members)
	due = now.Sub(h.pinged) >= h.interval
	if due {
		h.pinged = now
	}
	return due
}

// SetTarget says where the next ping goes, and returns how many pings must be forgotten first.
func (h *Heartbeat[T]) SetTarget(to swim.Endpoint) (forget int) {
	if to != h.to { // another path
		h.to = to
		h.gaps = gaps{}
		h.rtts = samples[time.Duration]{}
		return len(h.pings)
	}
	return len(h.pings) / watchPings
}

// Pinged notes a ping.
func (h *Heartbeat[T]) Pinged(now time.Time, seq uint32) { h.pings = append(h.pings, Ping{seq, now}) }

// Evaluate takes the overdue watches down, and appends these changes. next is the time for Timer.
func (h *Heartbeat[T]) Evaluate(now time.Time, changes *[]swim.WatchChange) (next time.Time, wentDown bool) {
	next = h.pinged.Add(h.interval)
	for _, w := range h.watches {
		if !w.up {
			continue
		}
		limit, by := w.limit()
		if due := h.answered.Add(h.excused + limit); !due.After(now) {
			w.set(now, false, by, changes)
			wentDown = true
		} else if due.Before(next) {
			next = due
		}
	}
	return next, wentDown
}

// Acked takes the watches up, and appends these changes. It returns how many pings must be forgotten.
func (h *Heartbeat[T]) Acked(now, received time.Time, seq uint32, changes *[]swim.WatchChange) (forget int) {
	i := slices.IndexFunc(h.pings, func(p Ping) bool { return p.Seq == seq })
	if !h.answered.After(h.pinged) { // one sample a ping, because acks come in a burst after a pause
		h.rtts.add(max(0, received.Sub(h.pings[i].sent)))
		h.gaps.add(float64(h.silence(now)) / float64(h.interval))
	}
	for _, w := range h.watches {
		w.set(now, true, "answer", changes)
	}
	h.answered, h.excused = now, 0
	return i + 1
}

// Gone takes the watches down, because the member is dead or has left, and appends these changes.
func (h *Heartbeat[T]) Gone(now time.Time, state swim.State, changes *[]swim.WatchChange) {
	for _, w := range h.watches {
		w.set(now, false, state.String(), changes)
	}
}

// MayProbe reports whether the silence of the member may cause a probe now, which it may once in that pause.
func (h *Heartbeat[T]) MayProbe(now time.Time, interval time.Duration) (may bool) {
	may = now.Sub(h.probed) >= interval
	if may {
		h.probed = now
	}
	return may
}

// Check adds the invariants that do not hold. gone says that the member is dead, has left or is not known.
func (h *Heartbeat[T]) Check(gone bool, broken *swim.Violations) {
	if !h.Timer.Scheduled() || len(h.watches) == 0 || len(h.pings) > watchPings {
		broken.Add("the heartbeat of %q has no deadline, no watch or too many pings", h.Name())
	}
	if gone && slices.ContainsFunc(h.watches, (*Watch[T]).Up) {
		broken.Add("%q is gone, and its watch is up", h.Name())
	}
}

// silence returns how long the member has been silent. The time by which the timer is overdue
// does not count, because this process did not run and sent no ping.
func (h *Heartbeat[T]) silence(now time.Time) time.Duration {
	return max(0, min(now.Sub(h.answered), h.Timer.At().Sub(h.answered))-h.excused)
}

// setInterval sets the interval. If the interval becomes shorter, the silence shrinks in proportion,
// because the member has missed only the pings that were sent.
func (h *Heartbeat[T]) setInterval(now time.Time, members int) {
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

// Heartbeat returns the pings that w shares with the other watches of its member.
func (w *Watch[T]) Heartbeat() *Heartbeat[T] { return w.beat }

func (w *Watch[T]) set(now time.Time, up bool, by string, changes *[]swim.WatchChange) {
	if w.up == up {
		return
	}
	w.up = up
	h := w.beat
	*changes = append(*changes, swim.WatchChange{Watch: w, Event: swim.WatchEvent{
		Node: h.to.Name, Up: up, At: now, Silent: now.Sub(h.answered), Phi: w.phi(now.Sub(h.answered) - h.excused), By: by,
	}})
}

func (w *Watch[T]) interval() time.Duration {
	return max(cmp.Or(w.p.Interval, defaultWatchInterval), w.beat.floor)
}

// expected returns the silence that phi takes for usual, and its deviation, in nanoseconds.
func (w *Watch[T]) expected() (mean, deviation float64) {
	mean, deviation = w.beat.gaps.distribution()
	unit := float64(w.interval())
	pause := cmp.Or(w.p.Pause, defaultPauseIntervals*w.interval())
	return mean*unit + float64(pause), deviation * unit
}

// limit returns the silence after which w goes down, and which detector says so.
func (w *Watch[T]) limit() (limit time.Duration, by string) {
	timeout := cmp.Or(w.p.Timeout, defaultTimeoutIntervals*w.interval()+w.p.Pause)
	timeout = max(timeout, minTimeoutIntervals*w.interval())
	if w.p.Phi > 0 {
		mean, deviation := w.expected()
		limit = time.Duration(mean + w.deviations*deviation)
		if w.p.Timeout < 0 || limit < timeout {
			return limit, "phi"
		}
	}
	return timeout, "timeout"
}

func (w *Watch[T]) phi(silence time.Duration) float64 {
	mean, deviation := w.expected()
	return phiAt((float64(silence) - mean) / deviation)
}

// Up reports whether the member answers.
func (w *Watch[T]) Up() bool { return w.up }

// Phi returns the level of the present silence.
func (w *Watch[T]) Phi(now time.Time) float64 { return w.phi(w.beat.silence(now)) }

// RTTs returns a copy of the last round trip times.
func (w *Watch[T]) RTTs() []time.Duration { return slices.Clone(w.beat.rtts.values) }

// Node returns the name of the watched member.
func (w *Watch[T]) Node() string { return w.beat.to.Name }

// Silent returns how long the member has not answered, without the time in which this node itself was at fault.
func (w *Watch[T]) Silent(now time.Time) time.Duration { return w.beat.silence(now) }
