package inbox

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/stacktrace"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// eventQueue holds the notices that wait for the Events, Conflict and Ping delegates. The protocol
// does not wait for a slow delegate, so the queue may grow, up to the limit of swim.Backlog.
// Status.EventBacklog shows its length.
type eventQueue struct {
	mu       sync.Mutex // while holding it, lock only view.mu, progress and Startup
	backlog  swim.Backlog
	active   bool                 // deliverNext runs or is about to start
	stopped  bool                 // nothing is delivered any more
	callback stacktrace.Goroutine // goroutine of the running callback, or 0
	progress wait.Progress        // counts queued and delivered notices

	// unseen is the member's new record while its notice is being delivered but is not yet
	// published. Readers load it without mu.
	unseen       atomic.Pointer[swim.Record]
	growth       int // change in the number of members once unseen is published
	expiredWaits expiredWaits

	subscriptions []*subscription
}

// Notices queues the notices of one step of the driver. The caller must hold the driver's lock, so
// that the order of events is the order of decisions. Notices reports whether the caller must call
// Deliver after it has unlocked.
func (b *Inbox) Notices(notices []swim.Notice) (start bool) {
	if len(notices) == 0 {
		return false
	}
	q := &b.events
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stopped {
		return false
	}
	for i := range notices {
		n := &notices[i]
		if n.Kind == swim.NoticeJoin && n.Node.Name != b.name {
			b.Startup.begin()
		}
		idle := q.unseen.Load() == nil && q.backlog.Changes() == 0
		if idle && b.publishQuietly(n) {
			continue
		}
		if !b.program.Wants(n.Kind) {
			if !n.Kind.ChangesList() {
				continue
			}
			if idle {
				b.publish(n) // there is nothing to wait for
				continue
			}
		}
		at := swim.Position{Number: q.progress.Last() + 1}
		if n.Kind == swim.NoticeLeave && n.Node.Name != b.name {
			at.After = b.messages.progress.Last() // earlier user messages go first
			b.Startup.AllowMessages()
		}
		if !q.backlog.Push(n, at) {
			continue
		}
		q.progress.Push(1)
		if !q.active {
			q.active, start = true, true
		}
	}
	return start
}

// publishQuietly publishes a notice that causes no event, and reports whether it has done so. If
// the notice is a refutation that needs an event (suspects.needsEvent), publishQuietly turns it
// into a NoticeUpdate instead. The caller must hold events.mu.
func (b *Inbox) publishQuietly(n *swim.Notice) bool {
	if n.Kind != swim.NoticeChanged {
		return false
	}
	if b.publish(n) {
		return true
	}
	n.Kind = swim.NoticeUpdate
	return false
}

// publish applies a notice to the list that Members returns, and notifies the subscriptions. It
// returns false, and does neither, for a refutation that must first become an event. The caller
// must hold events.mu.
func (b *Inbox) publish(n *swim.Notice) bool {
	if n.Node.Name == b.name {
		b.self.Store(&n.Node.Node)
	} else if n.Kind == swim.NoticeJoin {
		b.report.Joined()
	} else if n.Node.Gone() {
		b.report.LastFailed.Store(n.Node.State == swim.Dead)
	}
	if !b.view.publish(n, b.settings.HideSuspicions()) {
		return false
	}
	b.notifySubscriptions(n)
	return true
}

// Deliver starts a goroutine that delivers the notices. It may be called only if Notices has
// returned true.
func (b *Inbox) Deliver() {
	if b.life.EnterWork() {
		go b.deliverNext()
	}
}

// burst is how many notices must wait before their callbacks share a goroutine.
const burst = 4

// deliverNext delivers the oldest notice and then, if another one waits, starts itself on a new
// goroutine. So callbacks run one at a time, each with its own goroutine id, by which
// CurrentCallback recognizes the callback and the goroutines that it starts. Reading that id is
// most of the cost of an event. So the callbacks of a burst share one goroutine, until the process
// starts any other.
//
// Shutdown waits for the running callback only for life.Grace, because it may be the caller of
// Shutdown.
func (b *Inbox) deliverNext() {
	defer b.life.LeaveWork()
	self := stacktrace.Current()
	var started uint64
	more := false
	defer func() {
		if more {
			b.Deliver()
		}
	}()
	if b.Backlog() >= burst {
		started = life.Started()
	}
	b.deliver(self, &more)
	for more && started != 0 && life.Started() == started {
		b.deliver(self, &more)
	}
}

// deliver passes the oldest notice to its delegate. It sets *more if another notice waits, even if
// the callback ends its goroutine, as testing.T.FailNow does.
func (b *Inbox) deliver(self stacktrace.Goroutine, more *bool) {
	b.messages.progress.AwaitBriefly(b.events.nextAfter())
	n, ok := b.next(self)
	*more = false
	if !ok {
		return
	}
	defer func() {
		b.show(&n)
		*more = b.events.finish()
	}()
	// A program that reads a channel cannot know when the callback has returned. So the list
	// must have changed before the event is in the channel.
	if b.program.ToChannel() {
		b.show(&n)
	}
	if n.Kind != swim.NoticeChanged {
		b.program.Notify(n)
	}
}

// nextAfter returns the number of the user message that must be delivered before the next notice.
func (q *eventQueue) nextAfter() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	at, _ := q.backlog.Oldest()
	return at.After
}

// next takes the oldest notice out of the queue, for a callback on the given goroutine. ok is
// false if there is none: the next notice starts deliverNext again.
func (b *Inbox) next(callback stacktrace.Goroutine) (n swim.Notice, ok bool) {
	q := &b.events
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.stopped {
		n, ok = q.backlog.Next()
	}
	q.active = ok
	if !ok {
		q.advance() // the backlog may have merged its last notice since finish
		return n, false
	}
	if n.Kind.ChangesList() && !b.publishQuietly(&n) {
		q.unseen.Store(n.Node)
		q.growth = growthOf[n.Kind]
	}
	q.callback = callback
	return n, true
}

var growthOf = [...]int{swim.NoticeJoin: 1, swim.NoticeLeave: -1, swim.NoticeUpdate: 0}

// show publishes the notice in progress, unless it has been published.
func (b *Inbox) show(n *swim.Notice) {
	q := &b.events
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unseen.Load() != nil && !q.stopped {
		b.publish(n)
	}
	q.unseen.Store(nil)
	q.growth = 0
}

// finish marks the current notice as delivered, and wakes the goroutines that wait for it. It
// reports whether another notice waits.
func (q *eventQueue) finish() (more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.callback = 0
	q.advance()
	q.active = q.backlog.Len() > 0
	return q.active
}

// advance wakes the goroutines that wait for notices older than the oldest queued one. The caller
// must hold q.mu.
func (q *eventQueue) advance() {
	done := q.progress.Last()
	if next, ok := q.backlog.Oldest(); ok {
		done = next.Number - 1
	} else {
		q.expiredWaits.inBurst = false
	}
	q.progress.FinishTo(done)
}

// stop ends delivery, and wakes all waiting goroutines.
func (q *eventQueue) stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.stopped = true
	q.stopSubscriptions()
	q.progress.Stop()
	q.backlog = swim.Backlog{}
}

// CallbackTimeout is how long Join, Leave and UpdateNode wait for one callback. After that the
// callback is considered blocked: it may be waiting for their caller.
const CallbackTimeout = life.BlockedAfter

// CurrentCallback returns the goroutine of the running event callback, if the caller is that
// callback or a goroutine that it has started. Otherwise it returns 0. Methods that end with
// AwaitEvents call it first.
//
// Only the goroutine id shows that such a method is called from within a callback. Without it, the
// method would wait for its own caller until CallbackTimeout.
func (b *Inbox) CurrentCallback() stacktrace.Goroutine {
	b.events.mu.Lock()
	callback := b.events.callback
	b.events.mu.Unlock()
	if callback == 0 {
		return 0 // the common case
	}
	if self, starter := stacktrace.CurrentAndStarter(); callback != self && callback != starter {
		return 0
	}
	return callback
}

// AwaitEvents waits until all notices so far have been delivered and published, so that the changes
// made by a method are visible when the method returns. It returns false if ctx ends, or if one
// callback takes longer than timeout. A timeout of 0 means no limit.
//
// within is what CurrentCallback returned when the method began. While that callback runs,
// AwaitEvents returns false at once, because the callback is waiting for the method.
func (b *Inbox) AwaitEvents(ctx context.Context, within stacktrace.Goroutine, timeout time.Duration) bool {
	q := &b.events
	q.mu.Lock()
	last := q.progress.Last()
	own := within != 0 && q.callback == within
	q.mu.Unlock()
	return !own && q.progress.Await(ctx, last, timeout)
}

// Delivered returns a function that reports whether all events queued before the call of Delivered
// have been delivered.
func (b *Inbox) Delivered() func() bool {
	last := b.events.progress.Last()
	return func() bool { return b.events.progress.IsDone(last) }
}

// Backlog returns how many events wait for their callbacks.
func (b *Inbox) Backlog() int {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return b.events.backlog.Len()
}
