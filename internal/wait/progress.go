package wait

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// Progress numbers the entries of a queue that one goroutine handles in order, so
// that other goroutines can wait until a given entry is done. The zero value
// belongs to an empty queue.
//
// Events and user messages each have a queue and a goroutine, so that a slow
// callback of one kind does not delay the other. But both come from the same
// packets, and programs rely on their order: Serf reports a member as failed
// instead of left when NotifyLeave overtakes the message in which the member says
// that it leaves, and ignores that message when it overtakes NotifyJoin. So a user
// message waits for the events that were queued before it, and NotifyLeave for
// the user messages that were queued before it. Each waits only for older entries,
// so the two queues never wait for each other.
//
// Every message and every event is counted here, and waiting is rare, so counting
// takes no lock.
type Progress struct {
	pushed  atomic.Uint64 // entries queued so far
	done    atomic.Uint64 // all entries up to this number are done
	waiting atomic.Int64  // len(waiters), or one more while waiter decides

	mu      sync.Mutex // guards what follows; no other lock is taken under it
	late    uint64     // done+1 when AwaitBriefly gave up
	stopped bool
	waiters []waiter // by ascending number
}

// waiter waits until done reaches its number.
type waiter struct {
	number uint64
	done   chan struct{}
}

// MaxDelay is how long one callback may delay the other queue. It is far above the time of a
// callback that does not block, and far below the seconds in which members are detected as failed.
const MaxDelay = 100 * time.Millisecond

// Push counts n more entries.
func (p *Progress) Push(n int) { p.pushed.Add(uint64(n)) }

// Last returns the number of the newest entry.
func (p *Progress) Last() uint64 { return p.pushed.Load() }

// IsDone reports whether the entry with that number has ended.
func (p *Progress) IsDone(number uint64) bool { return p.done.Load() >= number }

// Finish ends the oldest entry that is not done.
func (p *Progress) Finish() { p.FinishTo(p.done.Load() + 1) }

// FinishTo ends all entries up to a number. A goroutine that begins to wait at the same
// time is either in waiters already or reads the new value of done.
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

// Await waits until the entry with this number is done. It returns false if ctx ends
// first, or if no entry ends for as long as patience, which means that one callback
// takes longer. With a patience of 0 it waits for any callback.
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
			return false // Finish removes the waiter when its turn comes
		case <-expired:
			if p.done.Load() == before {
				return false
			}
		}
	}
}

// AwaitBriefly waits until the entry with this number is done, but at most MaxDelay. If it has
// waited that long for a callback, later calls do not wait for the same callback.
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
		return nil // the usual case
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting.Store(int64(len(p.waiters) + 1)) // before done is read, see FinishTo
	done := p.done.Load()
	gaveUpBefore := brief && p.late == done+1 // on the callback that still runs
	if p.stopped || done >= number || gaveUpBefore {
		p.waiting.Store(int64(len(p.waiters)))
		return nil
	}
	w := waiter{number, make(chan struct{})}
	at := sort.Search(len(p.waiters), func(i int) bool { return p.waiters[i].number > number })
	p.waiters = slices.Insert(p.waiters, at, w)
	return w.done
}
