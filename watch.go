package memberlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// The errors of [Memberlist.Watch], to test for with errors.Is. Nothing was done.
var (
	// ErrUnknownMember means that this node knows no member of that name. For Watch, it must be
	// another member that is alive or suspect.
	ErrUnknownMember error = swim.ErrUnknownMember

	// ErrTooManyWatches means that this node watches 32 members, or that member 64 times. Stop a
	// watch first.
	ErrTooManyWatches error = swim.ErrTooManyWatches

	// ErrWatchConfig means that a field of the WatchConfig is out of its range.
	ErrWatchConfig = errors.New("memberlist: invalid WatchConfig")
)

// WatchConfig says when a watched member is down. The zero value pings every 100 ms, and
// reports a silence of one second. No duration may be longer than an hour.
type WatchConfig struct {
	// Interval is the time between pings, at least 10 ms. Zero means 100 ms. It is raised to
	// 1 ms for each member that has been heard from, so that no member gets over
	// 1,000 pings a second.
	Interval time.Duration

	// Timeout is the silence after which the member is down, at least 10 ms. It is raised to 3
	// intervals. Zero means 10 × Interval + Pause, where an unset Pause adds nothing. A negative
	// value leaves the decision to Phi.
	Timeout time.Duration

	// Phi is the level of [Watch.Phi] at which the member is down, from 1 to 300. Zero means
	// off. The usual 8 takes 5.4 intervals on a steady network, and longer on a lossy one.
	Phi float64

	// Pause is added to the mean time between answers when Phi is computed, to tolerate short
	// pauses of the member. Zero means 3 intervals.
	Pause time.Duration

	// Notify, if not nil, is told of the changes one at a time: down, up, down and so on. It
	// may call every method. While it blocks, 16 events wait at most. Older ones are dropped
	// in pairs, so the last event is always the true state.
	Notify func(WatchEvent)
}

func (c *WatchConfig) check() error {
	switch {
	case c.Interval != 0 && c.Interval < swim.MinWatchInterval, c.Interval > time.Hour:
		return fmt.Errorf("%w: Interval %v is not between 10ms and 1h", ErrWatchConfig, c.Interval)
	case c.Timeout > 0 && c.Timeout < swim.MinWatchInterval, c.Timeout > time.Hour:
		return fmt.Errorf("%w: Timeout %v is not between 10ms and 1h", ErrWatchConfig, c.Timeout)
	case c.Pause < 0 || c.Pause > time.Hour:
		return fmt.Errorf("%w: Pause %v is not between 0 and 1h", ErrWatchConfig, c.Pause)
	case c.Pause > 0 && c.Pause < shortestTime:
		return fmt.Errorf("%w: Pause %v is too short; is the unit missing, such as time.Second?", ErrWatchConfig, c.Pause)
	case c.Phi != 0 && !(c.Phi >= 1 && c.Phi <= swim.MaxPhi): // the negated form also rejects NaN
		return fmt.Errorf("%w: Phi %v is not between 1 and 300", ErrWatchConfig, c.Phi)
	case c.Phi == 0 && c.Timeout < 0:
		return fmt.Errorf("%w: Timeout and Phi are both off", ErrWatchConfig)
	}
	return nil
}

// WatchEvent says that a watched member has gone down or come up.
type WatchEvent struct {
	Node   string        // the name of the member
	Up     bool          // the new state
	At     time.Time     // when the state changed
	Silent time.Duration // from the previous answer to At
	Phi    float64       // the level of that silence
	By     string        // down: "timeout", "phi", "dead" or "left"; up: "answer"
}

// Watch follows one member closely. [Memberlist.Watch] makes one. Its methods may be called
// from any goroutine.
type Watch struct {
	m      *Memberlist
	core   swim.Watch   // guarded by the driver's lock
	queue  *inbox.Watch // the events for Notify
	cancel context.CancelFunc
}

// Watch pings a member many times a second, until Stop or Shutdown. It is meant for a few
// members that matter, such as a leader. The watch is up at first, without an event. It goes
// down when the member is silent, dead or has left. It goes up when a member of that name
// answers again, at any address. Time in which this process did not run does not count as
// silence.
//
// Down is only the opinion of this node: a watch declares nobody dead. All watches of one
// member share their pings, so a new one goes down at once if the member is silent already.
// Watch does not wait. Its errors match ErrWatchConfig,
// ErrUnknownMember, ErrTooManyWatches, ErrLeft or ErrShutdown.
func (m *Memberlist) Watch(name string, c WatchConfig) (*Watch, error) {
	err := errors.Join(c.check(), m.usable())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(m.life.Context())
	w := &Watch{m: m, queue: inbox.NewWatch(m.life), cancel: cancel}
	m.driver.Step(func(s *core.Core, now time.Time) {
		w.core, err = s.Watch(now, name, swim.WatchParams{Interval: c.Interval, Timeout: c.Timeout, Pause: c.Pause, Phi: c.Phi})
		if err != nil {
			return
		}
		m.own.watches[w.core] = w
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("%w: %q", err, name)
	}
	if c.Notify != nil {
		m.life.Work(func() { w.queue.Notify(ctx, func(e swim.WatchEvent) { c.Notify(WatchEvent(e)) }) })
	}
	return w, nil
}

// Watches returns the watches that have not been stopped, sorted by the names of their members. It
// never waits.
func (m *Memberlist) Watches() []*Watch {
	if m.life == nil { // a zero Memberlist
		return nil
	}
	return driver.Get(m.driver, func(*core.Core) []*Watch {
		return slices.SortedFunc(maps.Values(m.own.watches), func(a, b *Watch) int { return cmp.Compare(a.core.Node(), b.core.Node()) })
	})
}

// Node returns the name of the watched member.
func (w *Watch) Node() string {
	return driver.Get(w.m.driver, func(*core.Core) string { return w.core.Node() })
}

// Silent returns the time since the last answer. It has no meaning after Stop or Shutdown.
func (w *Watch) Silent() time.Duration {
	var silent time.Duration
	w.m.driver.ReadAt(func(_ *core.Core, now time.Time) { silent = w.core.Silent(now) })
	return silent
}

// Up reports whether the member answers. It does not wait for Notify to hear of a change. It
// is false after Stop or Shutdown.
func (w *Watch) Up() bool {
	return driver.Get(w.m.driver, func(*core.Core) bool { return w.core.Up() && !w.m.life.Closing() })
}

// Phi returns how unusual the present silence is, from 0 to 300: -log10 of the chance that an
// answer is still to come, judged by the last 1,000 gaps between answers. It has no meaning
// after Stop or Shutdown.
func (w *Watch) Phi() float64 {
	var phi float64
	w.m.driver.ReadAt(func(_ *core.Core, now time.Time) { phi = w.core.Phi(now) })
	return phi
}

// RTT returns the median and the 99th percentile of the last 1,000 round trip times. Both are
// zero before the first answer.
func (w *Watch) RTT() (p50, p99 time.Duration) {
	rtts := driver.Get(w.m.driver, func(*core.Core) []time.Duration { return w.core.RTTs() })
	if len(rtts) == 0 {
		return 0, 0
	}
	slices.Sort(rtts)
	return rtts[len(rtts)/2], rtts[len(rtts)*99/100]
}

// Stop ends the watch, and drops the events that wait for Notify. Like Shutdown, it waits only
// briefly for a call of Notify in progress, because Notify may be the caller. Stop may be called
// more than once.
func (w *Watch) Stop() {
	w.cancel()
	// Use Read instead of Step, because Unwatch has no effects to carry out. It is harmless if the
	// timer still fires for the removed watch.
	w.m.driver.Read(func(s *core.Core) {
		if w.m.own.watches[w.core] != nil {
			w.queue.Close()
			delete(w.m.own.watches, w.core)
			s.Unwatch(w.core)
		}
	})
	w.queue.Await()
}
