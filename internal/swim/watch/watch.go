// Package watch decides whether a watched member is up. A watch pings one member many times a
// second, and reports when the answers stop and when they come again. It never changes the state of
// the member. All watches of one member share one series of pings, the heartbeat. The core sends
// the pings.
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

	// The defaults of Pause and Timeout, and the lower limit of Timeout, in ping intervals.
	defaultPauseIntervals   = 3
	defaultTimeoutIntervals = 10
	minTimeoutIntervals     = 3

	// The ping interval is at least intervalPerMember times the number of verified members. So a
	// member gets at most 1,000 pings a second, even if all others watch it.
	intervalPerMember = time.Millisecond

	maxWatched = 32  // members that one node watches; each takes about 25 KB
	maxWatches = 64  // watches of one member at one node
	watchPings = 128 // unanswered pings kept: 1.28 s worth at the shortest interval
)

// Watch decides whether one member is up, from its acks to a series of frequent pings.
type Watch[T any] struct {
	p          swim.WatchParams
	deviations float64 // standard deviations above the mean gap at which p.Phi is reached
	beat       *Heartbeat[T]
	up         bool
}

// Heartbeat is the series of pings that all watches of one member share. It holds a name and not a
// member, because the member may be reaped and return. T is the type of the timer's Value, which
// the core sets.
type Heartbeat[T any] struct {
	to       swim.Endpoint
	watches  []*Watch[T]
	floor    time.Duration // the shortest interval that the size of the cluster allows
	interval time.Duration // the shortest interval of all watches
	pings    []Ping        // unanswered pings, oldest first
	pinged   time.Time     // when the last ping was due
	answered time.Time     // when the last ack came, or the heartbeat started
	excused  time.Duration // the part of the silence that is this node's fault
	probed   time.Time     // when MayProbe last returned true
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
		// Delay the first ping by an interval, so that restarting a watch causes no extra pings.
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

// PingIsDue reports whether it is time to ping the watched member, and if so starts the next
// interval. members is the number of verified members. The caller must call Evaluate afterwards.
func (h *Heartbeat[T]) PingIsDue(now time.Time, members int) (due bool) {
	h.excused = now.Sub(h.answered) - h.silence(now)
	h.setInterval(now, members)
	due = now.Sub(h.pinged) >= h.interval
	if due {
		h.pinged = now
	}
	return due
}

// SetTarget sets the address for the next ping. It returns how many old unanswered pings the caller
// must first drop with Forget.
func (h *Heartbeat[T]) SetTarget(to swim.Endpoint) (forget int) {
	if to != h.to { // the samples from the old address no longer apply
		h.to = to
		h.gaps = gaps{}
		h.rtts = samples[time.Duration]{}
		return len(h.pings)
	}
	return len(h.pings) / watchPings
}

// Pinged records a ping that was sent.
func (h *Heartbeat[T]) Pinged(now time.Time, seq uint32) { h.pings = append(h.pings, Ping{seq, now}) }

// Evaluate marks the watches whose ack is overdue as down, and appends these changes to changes.
// next is the time to set Timer to.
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

// Acked handles an ack: it marks the watches as up, and appends these changes to changes. It
// returns how many old pings the caller must drop with Forget.
func (h *Heartbeat[T]) Acked(now, received time.Time, seq uint32, changes *[]swim.WatchChange) (forget int) {
	i := slices.IndexFunc(h.pings, func(p Ping) bool { return p.Seq == seq })
	// Take at most one sample per ping interval, because acks come in a burst after a process
	// pause.
	if !h.answered.After(h.pinged) {
		h.rtts.add(max(0, received.Sub(h.pings[i].sent)))
		h.gaps.add(float64(h.silence(now)) / float64(h.interval))
	}
	for _, w := range h.watches {
		w.set(now, true, "answer", changes)
	}
	h.answered, h.excused = now, 0
	return i + 1
}

// Gone marks the watches as down because the member is dead or has left, and appends these changes
// to changes.
func (h *Heartbeat[T]) Gone(now time.Time, state swim.State, changes *[]swim.WatchChange) {
	for _, w := range h.watches {
		w.set(now, false, state.String(), changes)
	}
}

// MayProbe reports whether the member's silence may trigger a probe now. It allows one per
// interval.
func (h *Heartbeat[T]) MayProbe(now time.Time, interval time.Duration) (may bool) {
	may = now.Sub(h.probed) >= interval
	if may {
		h.probed = now
	}
	return may
}

// Check adds a violation to broken for each invariant that does not hold. gone means that the
// member is dead, has left or is not known.
func (h *Heartbeat[T]) Check(gone bool, broken *swim.Violations) {
	if !h.Timer.Scheduled() || len(h.watches) == 0 || len(h.pings) > watchPings {
		broken.Add("the heartbeat of %q has no deadline, no watch or too many pings", h.Name())
	}
	if gone && slices.ContainsFunc(h.watches, (*Watch[T]).Up) {
		broken.Add("%q is gone, and its watch is up", h.Name())
	}
}

// silence returns how long the member has been silent. It leaves out the time by which the timer is
// overdue, because this process did not run then and sent no ping.
func (h *Heartbeat[T]) silence(now time.Time) time.Duration {
	return max(0, min(now.Sub(h.answered), h.Timer.At().Sub(h.answered))-h.excused)
}

// setInterval recomputes the ping interval. If the interval shrinks, the measured time without an
// ack is scaled down too. Otherwise the member would seem to have missed pings that were never
// sent.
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

// expected returns the mean and the standard deviation of the time between two acks, in
// nanoseconds. The watch's Pause setting is added to the mean.
func (w *Watch[T]) expected() (mean, deviation float64) {
	mean, deviation = w.beat.gaps.distribution()
	unit := float64(w.interval())
	pause := cmp.Or(w.p.Pause, defaultPauseIntervals*w.interval())
	return mean*unit + float64(pause), deviation * unit
}

// limit returns how long the member may be silent before w marks it as down. by names the rule that
// sets this time: "phi" or "timeout".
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

// Phi returns the suspicion level of the phi accrual detector for the current silence.
func (w *Watch[T]) Phi(now time.Time) float64 { return w.phi(w.beat.silence(now)) }

// RTTs returns a copy of the last round trip times.
func (w *Watch[T]) RTTs() []time.Duration { return slices.Clone(w.beat.rtts.values) }

// Node returns the name of the watched member.
func (w *Watch[T]) Node() string { return w.beat.to.Name }

// Silent returns how long the member has not answered, without the time in which this node itself
// was at fault.
func (w *Watch[T]) Silent(now time.Time) time.Duration { return w.beat.silence(now) }
