package inbox

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/stacktrace"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// A change is published when its event callback has returned. But the callback may wake a goroutine
// that reads the list at once, and keeps the outdated result until the next event. To prevent that,
// a read during a callback depends on the reader:
//
//   - Code that the library has called gets the published list at once, because acks or the
//     callback may be waiting for that code.
//   - Any other goroutine waits for the callback, and gets the list with the change.
//
// The callback may itself be waiting for the reader, on a channel or a lock. So the wait has a
// timeout, after which the reader gets the change before it is published. Then no reader waits
// until the event queue is empty, because each event of a burst would time out too. After two
// timeouts within waitCooldown, no reader waits for the next waitCooldown, because the program's
// callbacks and readers probably share a lock.
//
// With a negative Settings.MembersWait, every reader gets the published list at once.

const (
	// firstLimit is how long a reader waits by default. It is enough for a callback that dials the
	// new member. After a timeout, the shorter wait.MaxDelay applies for waitCooldown. So a program
	// whose callbacks wait for its readers stalls for firstLimit at most once a minute.
	firstLimit = time.Second

	waitCooldown = time.Minute
)

// expiredWaits records when readers have timed out waiting for a callback. events.mu guards it.
type expiredWaits struct {
	inBurst bool // a wait has timed out since the event queue was last empty
	last    time.Time
	twice   bool // the previous timeout was less than waitCooldown before last
}

func (w *expiredWaits) record() {
	if !w.inBurst {
		*w = expiredWaits{inBurst: true, last: time.Now(), twice: w.recent()}
	}
}

func (w *expiredWaits) none() bool { return w.last.IsZero() }

func (w *expiredWaits) recent() bool { return time.Since(w.last) < waitCooldown }

func (w *expiredWaits) likely() bool { return w.inBurst || (w.twice && w.recent()) }

// limit returns how long the next reader waits.
func (w *expiredWaits) limit(configured time.Duration) time.Duration {
	switch {
	case configured > 0:
		return configured
	case w.recent():
		return wait.MaxDelay
	default:
		return firstLimit
	}
}

// ReadMembers returns the member list to the program, and may wait for an event callback. It costs
// one allocation, and with Settings.HideSuspicions one more for each suspect.
func (b *Inbox) ReadMembers() []*swim.Node {
	if b.events.unseen.Load() == nil || !b.readsAhead() {
		return b.membersForProgram()
	}
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return b.withChange(b.membersForProgram(), b.events.unseen.Load())
}

// ReadMember returns the node of ReadMembers that has this name, or nil.
func (b *Inbox) ReadMember(name string) *swim.Node {
	var n *swim.Node
	if changed := b.events.unseen.Load(); changed != nil && changed.Name == name && b.readsAhead() {
		n = b.memberAhead(name)
	} else {
		n = b.view.named(name)
	}
	if n == nil || n.Gone() {
		return nil
	}
	return b.shown(n)
}

// memberAhead returns the named member, including the unpublished change if there still is one.
func (b *Inbox) memberAhead(name string) *swim.Node {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	if changed := b.events.unseen.Load(); changed != nil && changed.Name == name {
		return &changed.Node
	}
	return b.view.named(name)
}

// ReadNumMembers is like NumMembers, but may wait for an event callback as ReadMembers does.
func (b *Inbox) ReadNumMembers() int {
	if b.events.unseen.Load() == nil {
		return b.NumMembers()
	}
	return b.countDuringCallback()
}

func (b *Inbox) countDuringCallback() int {
	if !b.readsAhead() {
		return b.NumMembers()
	}
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return b.NumMembers() + b.events.growth
}

// ReadSelf is like Self, but may wait for an event callback as ReadMembers does.
func (b *Inbox) ReadSelf() *swim.Node {
	if n := b.events.unseen.Load(); n != nil && n.Name == b.name && b.readsAhead() {
		return &n.Node
	}
	return b.Self()
}

// readsAhead waits for the event callback in progress, if the caller may wait. It reports whether
// the caller must add the callback's change to the list itself, because it is still unpublished.
func (b *Inbox) readsAhead() bool {
	configured := b.settings.MembersWait()
	if configured < 0 || stacktrace.CalledByShell() {
		return false
	}
	q := &b.events
	q.mu.Lock()
	unseen := q.unseen.Load()
	wouldExpire := q.expiredWaits.likely()
	callback := q.callback
	limit := q.expiredWaits.limit(configured)
	published := b.view.nextChange()
	q.mu.Unlock()
	if unseen == nil || wouldExpire {
		return unseen != nil
	}
	if !stacktrace.StopsVirtualClock(callback, published) {
		select {
		case <-published:
			return false
		case <-b.life.Context().Done():
		case <-time.After(limit):
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unseen.Load() != unseen {
		return false
	}
	if q.expiredWaits.none() {
		// Log on another goroutine, because the reader may hold a lock that the program's logger
		// needs.
		b.life.Work(func() { b.report.Log.Write(logs.MembersWaited, limit, unseen.Name) })
	}
	q.expiredWaits.record()
	return true
}

// withChange applies the unpublished record changed, which may be nil, to nodes.
func (b *Inbox) withChange(nodes []*swim.Node, changed *swim.Record) []*swim.Node {
	if changed == nil {
		return nodes
	}
	nodes = slices.DeleteFunc(nodes, func(n *swim.Node) bool { return n.Name == changed.Name })
	if changed.Gone() {
		return nodes
	}
	return append(nodes, b.shown(&changed.Node))
}
