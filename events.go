package memberlist

import (
	"context"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/goroutine"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// eventQueue holds the notices that wait for the Events, Conflict and Ping delegates. The protocol
// does not wait for a slow delegate, so the queue grows behind one; swim.Backlog bounds it.
// Status.EventBacklog shows its length.
type eventQueue struct {
	mu       sync.Mutex // its holder locks nothing but view.mu and progress
	backlog  swim.Backlog
	active   bool          // deliverNext runs or is about to start
	stopped  bool          // nothing is delivered any more
	unseen   bool          // the notice in progress changes the list of members, and is not published yet
	callback goroutine.ID  // the goroutine of the callback in progress, 0 if there is none
	progress wait.Progress // counts the notices that were queued and delivered

	subscriptions []*subscription // see Subscribe
}

// pushNotices queues the notices of one step. The caller must hold Memberlist.mu, so that
// the order of events is the order of decisions. pushNotices reports whether the caller
// must start deliverNext after it has unlocked.
func (m *Memberlist) pushNotices(notices []swim.Notice) (start bool) {
	if len(notices) == 0 {
		return false
	}
	q := &m.events
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stopped {
		return false
	}
	for i := range notices {
		n := &notices[i]
		if !m.wanted(n.Kind) {
			if !n.Kind.ChangesList() {
				continue
			}
			if !q.unseen && q.backlog.Changes() == 0 {
				m.publish(n) // there is nothing to wait for
				continue
			}
		}
		at := swim.Place{Number: q.progress.Last() + 1}
		if n.Kind == swim.NoticeLeave && n.Node.Name != m.name {
			at.After = m.messages.progress.Last() // see wait.Progress
		}
		if !q.backlog.Push(n, at) {
			continue
		}
		q.progress.Push()
		if !q.active {
			q.active, start = true, true
		}
	}
	return start
}

// wanted reports whether the delegate for this kind of notice is set.
func (m *Memberlist) wanted(kind swim.NoticeKind) bool {
	switch kind {
	case swim.NoticeJoin, swim.NoticeLeave, swim.NoticeUpdate:
		return m.config.Events != nil
	case swim.NoticeConflict:
		return m.config.Conflict != nil
	case swim.NoticePong:
		return m.config.Ping != nil
	default:
		return false
	}
}

// publish shows the change to readers and subscriptions. The caller must hold events.mu.
func (m *Memberlist) publish(n *swim.Notice) {
	if !n.Kind.ChangesList() {
		return
	}
	if n.Node.Name == m.name {
		m.self.Store(published(n.Node))
	} else if n.Kind == swim.NoticeJoin {
		m.joinError.Store(nil)
	}
	m.view.publish(n)
	m.tellSubscriptions(n)
}

// deliverNext tells the delegate of the oldest notice and then, if another one waits, starts
// itself again. So callbacks run one at a time, and each has a goroutine of its own, by which
// currentCallback knows it. The caller of pushNotices starts the first deliverNext. Shutdown waits
// for the callback in progress, but only shutdownGrace, because it may be the caller of Shutdown.
func (m *Memberlist) deliverNext() {
	defer m.workers.Leave()
	m.messages.progress.AwaitBriefly(m.events.nextAfter())
	n, ok := m.events.next(goroutine.Current())
	if !ok {
		return
	}
	// Deferred, because a callback may end its goroutine, as testing.T.FailNow does.
	defer func() {
		m.show(&n)
		if m.events.finish() && m.workers.Enter() {
			go m.deliverNext()
		}
	}()
	// A program that reads a channel cannot know when the callback has returned. So the list
	// must have changed before the event is in the channel.
	if _, channel := m.config.Events.(channelDelegate); channel {
		m.show(&n)
	}
	m.deliver(&n)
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
func (q *eventQueue) next(callback goroutine.ID) (n swim.Notice, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.stopped {
		n, ok = q.backlog.Next()
	}
	if q.active = ok; !ok {
		q.advance() // the last notice may have been merged away since finish
		return n, false
	}
	q.unseen = n.Kind.ChangesList()
	q.callback = callback
	return n, true
}

// show publishes the notice in progress, unless it has been published.
func (m *Memberlist) show(n *swim.Notice) {
	q := &m.events
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unseen && !q.stopped {
		m.publish(n)
	}
	q.unseen = false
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

// deliver tells the delegate that is configured now.
func (m *Memberlist) deliver(n *swim.Notice) {
	if n.Kind == swim.NoticeChanged {
		return
	}
	node := published(n.Node)
	call, ok := m.enterCall(noticeMethods[n.Kind], node.Name, time.Now())
	if !ok {
		return
	}
	defer m.leaveCall(call)
	events := m.config.Events
	switch {
	case n.Kind == swim.NoticeConflict:
		if d := m.config.Conflict; d != nil {
			d.NotifyConflict(node, (*Node)(n.Other))
		}
	case n.Kind == swim.NoticePong:
		if d := m.config.Ping; d != nil {
			d.NotifyPingComplete(node, n.RTT, n.Payload)
		}
	case events == nil:
	case n.Kind == swim.NoticeJoin:
		events.NotifyJoin(node)
	case n.Kind == swim.NoticeUpdate:
		events.NotifyUpdate(node)
	case n.Kind == swim.NoticeLeave:
		if v, ok := events.(VerdictDelegate); ok {
			v.NotifyVerdict(node, explained(n.Why))
		}
		events.NotifyLeave(node)
	}
}

var noticeMethods = [...]string{
	swim.NoticeJoin:     "NotifyJoin",
	swim.NoticeLeave:    "NotifyLeave",
	swim.NoticeUpdate:   "NotifyUpdate",
	swim.NoticeConflict: "NotifyConflict",
	swim.NoticePong:     "NotifyPingComplete",
}

// callersPatience is how long Join, Leave and UpdateNode wait for one callback. After that the
// callback counts as blocked: it may be waiting for their caller.
const callersPatience = blockedAfter

// currentCallback returns the event callback in progress, if the caller is that callback or a
// goroutine that the callback has started. Otherwise it returns 0. Methods that end with
// awaitEvents call it first.
//
// Only the number of the goroutine tells such a call from other calls, because these methods have
// no argument for it. Without the numbers, a call from within a callback would wait for
// callersPatience.
func (m *Memberlist) currentCallback() goroutine.ID {
	m.events.mu.Lock()
	callback := m.events.callback
	m.events.mu.Unlock()
	if callback == 0 {
		return 0 // the usual case
	}
	if self, starter := goroutine.CurrentAndStarter(); callback != self && callback != starter {
		return 0
	}
	return callback
}

// awaitEvents waits until everything decided so far has been delivered and published, so that the
// changes of a method are visible when the method returns. It returns false if it has given up:
// because ctx has ended, or because one callback took longer than patience, where 0 means no
// limit.
//
// within is what currentCallback returned when the method began. While that callback runs,
// awaitEvents does not wait, because the callback waits for the method.
func (m *Memberlist) awaitEvents(ctx context.Context, within goroutine.ID, patience time.Duration) bool {
	q := &m.events
	q.mu.Lock()
	last := q.progress.Last()
	own := within != 0 && q.callback == within
	q.mu.Unlock()
	return !own && q.progress.Await(ctx, last, patience)
}

// eventBacklog returns how many events wait for their callbacks.
func (m *Memberlist) eventBacklog() int {
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.backlog.Len()
}
