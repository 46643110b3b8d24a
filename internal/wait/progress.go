package wait

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// Progress numbers the entries of a queue that one goroutine handles in order, so that other
// goroutines can wait until a given entry is done. The zero value represents an empty queue.
//
// Events and user messages each have a queue and a goroutine, so that a slow callback of one kind
// does not delay the other. But both come from the same packets, and programs rely on their order.
// For example, Serf reports a member as failed instead of left if NotifyLeave overtakes the
// member's leave message, and ignores that message if it overtakes NotifyJoin. So a user message
// waits for the events that were queued before it, and NotifyLeave waits for the user messages that
// were queued before it. Each waits only for older entries, so the two queues cannot deadlock.
//
// Every message and every event is counted here, and waiting is rare, so counting takes no lock.
type Progress struct {
	pushed  atomic.Uint64 // entries queued so far
	done    atomic.Uint64 // all entries up to this number are done
	waiting atomic.Int64  // len(waiters), plus one while the method waiter runs

	mu      sync.Mutex // guards what follows; no other lock is taken under it
	late    uint64     // the entry that was running when AwaitBriefly last timed out
	stopped bool
	waiters []waiter // by ascending number
}

// waiter is a goroutine that waits until the entry with this number is done.
type waiter struct {
	number uint64
	done   chan struct{}
}

// MaxDelay is how long one callback may delay the other queue. It is far longer than a non-blocking
// callback takes, and far shorter than the seconds that failure detection takes.
const MaxDelay = 100 * time.Millisecond

// Push records that n more entries were queued.
func (p *Progress) Push(n int) { p.pushed.Add(uint64(n)) }

// Last returns the number of the newest entry.
func (p *Progress) Last() uint64 { return p.pushed.Load() }

// IsDone reports whether the entry with that number is done.
func (p *Progress) IsDone(number uint64) bool { return p.done.Load() >= number }

// Finish marks the oldest unfinished entry as done.
func (p *Progress) Finish() { p.FinishTo(p.done.Load() + 1) }

// FinishTo marks all entries up to number as done. No wake-up is lost: a goroutine that starts to
// wait concurrently is either counted in p.waiting already, or reads the new p.done.
func (p *Progress) FinishTo(number uint64) {
	p.done.Store(number)
	if p.waiting.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.waiters) > 0 && p.waiters[0].number <= p.done.Load() {
		close(p.waiters[0].done)
		p.waiters = p.waiters[1:]
	}
	p.waiting.Store(int64(len(p.waiters)))
}

// Stop ends all waits, now and later.
func (p *Progress) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	for _, w := range p.waiters {
		close(w.done)
	}
	p.waiters = nil
	p.waiting.Store(0)
}

// Await waits until the entry with this number is done. It returns false if ctx ends first, or if
// no entry finishes for a whole timeout, which means that a callback is stuck. A timeout of 0 means
// no limit.
func (p *Progress) Await(ctx context.Context, number uint64, timeout time.Duration) bool {
	done := p.waiter(number, false)
	if done == nil {
		return true
	}
	var expired <-chan time.Time
	if timeout > 0 {
		ticker := time.NewTicker(timeout)
		defer ticker.Stop()
		expired = ticker.C
	}
	for before := p.done.Load(); ; before = p.done.Load() {
		select {
		case <-done:
			return true
		case <-ctx.Done():
			return false // FinishTo removes the waiter later
		case <-expired:
			if p.done.Load() == before {
				return false
			}
		}
	}
}

// AwaitBriefly waits until the entry with this number is done, but at most MaxDelay. After a
// timeout, later calls return at once while the same callback is still running.
func (p *Progress) AwaitBriefly(number uint64) {
	done := p.waiter(number, true)
	if done == nil {
		return
	}
	expired := time.NewTimer(MaxDelay)
	defer expired.Stop()
	select {
	case <-done:
	case <-expired.C:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.late = p.done.Load() + 1
	}
}

// waiter returns a channel that is closed when the entry is done, or nil if there
// is nothing to wait for.
func (p *Progress) waiter(number uint64, brief bool) <-chan struct{} {
	if p.done.Load() >= number {
		return nil // the common case
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting.Store(int64(len(p.waiters) + 1)) // must precede the read of done, for FinishTo
	done := p.done.Load()
	gaveUpBefore := brief && p.late == done+1 // the same callback is still running
	if p.stopped || done >= number || gaveUpBefore {
		p.waiting.Store(int64(len(p.waiters)))
		return nil
	}
	w := waiter{number, make(chan struct{})}
	at := sort.Search(len(p.waiters), func(i int) bool { return p.waiters[i].number > number })
	p.waiters = slices.Insert(p.waiters, at, w)
	return w.done
}
