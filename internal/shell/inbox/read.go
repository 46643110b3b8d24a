package inbox

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/stacktrace"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// A change is published when its event callback has returned. But the callback may wake a goroutine that reads the
// list at once, and keeps the result until the next event. So while a callback runs, the result depends on the reader:
//
//	code that the library has called   the published list, at once, because acks or the callback may wait for that code
//	any other goroutine                waits for the callback, and gets the list with the change
//
// The callback may be waiting for the reader, on a channel or a lock. So the wait has a limit, after which the
// reader gets the change before it is published. Then no reader waits again until the queue of events is empty,
// because each event of a burst would cost the same time. After two such waits within waitCooldown, no reader waits for
// that long, because the program's callbacks and readers probably share a lock.
//
// With a negative Settings.MembersWait, every reader gets the published list at once.

const (
	// firstLimit is enough for a callback that dials the new member. After a callback has outlasted it, a shorter
	// limit holds for waitCooldown. So a program whose callbacks wait for its readers stalls that long once in a minute at most.
	firstLimit = time.Second

	waitCooldown = time.Minute
)

// expiredWaits remembers the waits that a callback has outlasted. events.mu guards it.
type expiredWaits struct {
	inBurst bool // there was one since the queue was last empty
	last    time.Time
	twice   bool // the one before it was less than waitCooldown earlier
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

// ReadMembers is Members for the program. It costs one allocation, and with Settings.HideSuspicions
// one more for each suspect.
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

// memberAhead returns the record of a member with the change that is not published yet, if there still is one.
func (b *Inbox) memberAhead(name string) *swim.Node {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	if changed := b.events.unseen.Load(); changed != nil && changed.Name == name {
		return &changed.Node
	}
	return b.view.named(name)
}

// ReadNumMembers is NumMembers for the program.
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

// ReadSelf is Self for the program.
func (b *Inbox) ReadSelf() *swim.Node {
	if n := b.events.unseen.Load(); n != nil && n.Name == b.name && b.readsAhead() {
		return &n.Node
	}
	return b.Self()
}

// readsAhead waits for the event callback in progress, if the caller may wait. It reports whether the caller must see
// a change that is still not published.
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
		// On a goroutine of its own, because the reader may hold a lock that the program's logger needs.
		b.life.Work(func() { b.report.Log.Write(logs.MembersWaited, limit, unseen.Name) })
	}
	q.expiredWaits.record()
	return true
}

// withChange edits nodes as publishing the record would. changed may be nil.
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
