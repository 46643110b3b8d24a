// Package firststate decides how long a new node stays unready for the user state of its cluster.
//
// No single state will do, because it may be that of another new replica. So if the program shares
// a state, the node collects states until a join of its own has ended with an answer. It then waits
// until the states that it has collected are merged. Later ones do not count, because with frequent
// push/pulls and a slow Delegate, some merge always runs.
//
//	Members lists       a join of this node ends,     the last merge ends,
//	another node        or collectTime is over        or waitTime is over
//	     |---- collects states ----|---- merges them ----|---- ready ---->
//
// Packages inbox, pushpull and joining report these events, and the Wait only counts them.
package firststate

import (
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

const (
	// collectTime is how long the answers to a join have to begin. Without it, a silent seed would
	// delay readiness by TCPTimeout.
	collectTime = 5 * time.Second

	// waitTime bounds the whole wait. A state waits for the events before it, and a program may read
	// these only once it is ready.
	waitTime = time.Minute
)

// Wait is the wait of one node. Any goroutine may use it.
type Wait struct {
	sharesState func() bool
	listed      chan struct{} // closed when listedAt is set

	mu       sync.Mutex // leaf lock
	listedAt time.Time  // when Members first had another node
	askedAt  time.Time  // when a program that shares a state first asked for readiness
	joins    int        // this node's own joins that are running
	answered bool       // another node has answered one of them
	joined   bool       // after that answer, no join was running any more
	arriving int        // collected states that are not merged yet
}

// New returns a Wait. sharesState reports whether the Delegate may hold a state of the program.
func New(sharesState func() bool) *Wait {
	return &Wait{sharesState: sharesState, listed: make(chan struct{})}
}

// RecordListed records that Members has another node. Call it only once, before Members shows that.
func (w *Wait) RecordListed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.listedAt = time.Now()
	close(w.listed)
}

// Listed returns a channel that RecordListed closes.
func (w *Wait) Listed() <-chan struct{} { return w.listed }

// Ask records that the program wants to know when the node is ready. It returns true only the first
// time, and only if the node has states to collect.
func (w *Wait) Ask() (mustCollect bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.askedAt.IsZero() || !w.sharesState() {
		return false
	}
	w.askedAt = time.Now()
	return w.isOpen()
}

// BeginJoin counts a join of this node as running until end is called. Joins that overlap are one.
func (w *Wait) BeginJoin() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.joins++
	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.joins--
		w.joined = w.joined || w.answered && w.joins == 0
	})
}

// RecordAnswer records that another node has answered a running join.
func (w *Wait) RecordAnswer() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = true
}

// HasAnswer reports whether RecordAnswer has been called.
func (w *Wait) HasAnswer() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.answered
}

// Expect counts a state as on its way to the Delegate until done is called, unless it comes too
// late. The state of a layer counts too, because package serf needs the cluster's clocks.
func (w *Wait) Expect() (done func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isOpen() {
		return func() {}
	}
	w.arriving++
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.arriving--
	}
}

// ExpectLarge is Expect for a large answer that has only begun to arrive. A layer needs no second
// state, so only a program that shares one waits for it.
func (w *Wait) ExpectLarge() (done func()) {
	if !w.sharesState() {
		return func() {}
	}
	return w.Expect()
}

// Collects reports whether the node lists another member, and waits for a join of its own.
func (w *Wait) Collects() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.listedAt.IsZero() && !w.askedAt.IsZero() && w.isOpen()
}

// Merges reports whether the node waits for a state that it has collected.
func (w *Wait) Merges() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.arriving > 0 && !w.isOverdue()
}

// Pending reports whether the node must stay unready. Collects comes first, because no state is
// added once it is false.
func (w *Wait) Pending() bool { return w.Collects() || w.Merges() }

// isOpen reports whether a state that begins to arrive now counts. collectTime does not begin before
// the program has asked, because until then a node that others have found joins none of them.
func (w *Wait) isOpen() bool {
	hasBegun := !w.listedAt.IsZero() && !w.askedAt.IsZero()
	isLate := hasBegun && time.Since(swim.MaxTime(w.listedAt, w.askedAt)) >= collectTime
	return !w.joined && !isLate && !w.isOverdue()
}

func (w *Wait) isOverdue() bool { return !w.listedAt.IsZero() && time.Since(w.listedAt) >= waitTime }
