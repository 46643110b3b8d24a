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
// does not wait for a slow delegate, so the queue grows behind one; swim.Backlog bounds it.
// Status.EventBacklog shows its length.
type eventQueue struct {
	mu       sync.Mutex // its holder locks nothing but view.mu, progress and the Startup
	backlog  swim.Backlog
	active   bool                 // deliverNext runs or is about to start
	stopped  bool                 // nothing is delivered any more
	callback stacktrace.Goroutine // the goroutine of the callback in progress, 0 if there is none
	progress wait.Progress        // counts the notices that were queued and delivered

	// unseen is the member that the notice in progress changes, until that is published. Readers load it without mu.
	unseen       atomic.Pointer[swim.Record]
	growth       int // what unseen adds to the number of members
	expiredWaits expiredWaits

	subscriptions []*subscription // see Subscribe
}

// Notices queues the notices of one step. The caller must hold the driver's lock, so that
// the order of events is the order of decisions. Notices reports whether the caller
// must call Deliver after it has unlocked.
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
			at.After = b.messages.progress.Last() // see wait.Progress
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

// publishQuietly publishes a notice that is no event, and reports whether it has. A refutation that the program must
// be told of becomes an update instead: see suspects. The caller must hold events.mu.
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

// publish shows a change to readers and subscriptions, unless view.publish refuses it. The caller must hold events.mu.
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

// Deliver starts to deliver the notices. It may be called only if Notices has asked for it.
func (b *Inbox) Deliver() {
	if b.life.EnterWork() {
		go b.deliverNext()
	}
}

// burst is how many notices must wait before their callbacks share a goroutine.
const burst = 4

// deliverNext tells the delegate of the oldest notice and then, if another one waits, starts
// itself again. So callbacks run one at a time, and CurrentCallback knows each, and the goroutines that it
// starts, by its goroutine. Reading that goroutine's number is most of the cost of an event. So the callbacks of a
// burst share one, for as long as none can have started another.
//
// Shutdown waits for the callback in progress, but only life.Grace, because it may be the caller of Shutdown.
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

// deliver tells the delegate of the oldest notice. It sets more if another one waits, even if the callback ends
// its goroutine, as testing.T.FailNow does.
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

// nextAfter returns the user message that must be delivered before the next notice.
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
		q.advance() // the last notice may have been merged away since finish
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

// finish ends the notice in progress, and the waits for it. It reports whether another
// notice waits.
func (q *eventQueue) finish() (more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.callback = 0
	q.advance()
	q.active = q.backlog.Len() > 0
	return q.active
}

// advance ends the waits for all notices that are older than those in the queue. The
// caller must hold mu.
func (q *eventQueue) advance() {
	done := q.progress.Last()
	if next, ok := q.backlog.Oldest(); ok {
		done = next.Number - 1
	} else {
		q.expiredWaits.inBurst = false
	}
	q.progress.FinishTo(done)
}

// stop ends delivery and all waits.
func (q *eventQueue) stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.stopped = true
	q.stopSubscriptions()
	q.progress.Stop()
	q.backlog = swim.Backlog{}
}

// CallbackTimeout is how long Join, Leave and UpdateNode wait for one callback. After that the
// callback counts as blocked: it may be waiting for their caller.
const CallbackTimeout = life.BlockedAfter

// CurrentCallback returns the event callback in progress, if the caller is that callback or a
// goroutine that the callback has started. Otherwise it returns 0. Methods that end with
// AwaitEvents call it first.
//
// Only the number of the goroutine tells such a call from other calls, because these methods have
// no argument for it. Without the numbers, a call from within a callback would wait for
// CallbackTimeout.
func (b *Inbox) CurrentCallback() stacktrace.Goroutine {
	b.events.mu.Lock()
	callback := b.events.callback
	b.events.mu.Unlock()
	if callback == 0 {
		return 0 // the usual case
	}
	if self, starter := stacktrace.CurrentAndStarter(); callback != self && callback != starter {
		return 0
	}
	return callback
}

// AwaitEvents waits until everything decided so far has been delivered and published, so that the
// changes of a method are visible when the method returns. It returns false if it has given up:
// because ctx has ended, or because one callback took longer than patience, where 0 means no
// limit.
//
// within is what CurrentCallback returned when the method began. While that callback runs,
// AwaitEvents does not wait, because the callback waits for the method.
func (b *Inbox) AwaitEvents(ctx context.Context, within stacktrace.Goroutine, timeout time.Duration) bool {
	q := &b.events
	q.mu.Lock()
	last := q.progress.Last()
	own := within != 0 && q.callback == within
	q.mu.Unlock()
	return !own && q.progress.Await(ctx, last, timeout)
}

// Delivered returns a function that reports whether the events that wait now have been delivered.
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
