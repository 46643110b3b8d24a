package inbox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// userDataMax bounds the bytes of messages from streams that wait for the Delegate or are in
	// its callbacks, and those of user states. A single item may be longer if no other waits.
	userDataMax = 64 << 20

	// userDataCost is added to the length of each item, because its goroutine
	// needs memory too.
	userDataCost = 8 << 10
)

// MayWait is called if user data finds no room, and returns how long its stream can wait for some.
// Data whose MayWait is nil is dropped at once.
type MayWait func() time.Duration

// userData counts the bytes from streams that wait for the Delegate. Beyond userDataMax, streams
// wait for room while the program takes data. If it has taken none for CallbackTimeout, its
// callbacks are blocked. Then the data is dropped, so that the streams free their memory for joins.
type userData struct {
	waiting atomic.Int64 // changes only under mu

	mu    sync.Mutex // leaf lock
	queue []*item    // oldest first

	// The program has taken data if a callback of an earlier period returns. Just any callback
	// would not show that: short items still fit beside those of a blocked callback.
	period    int
	blockedAt time.Time // when callbacks count as blocked, unless the program takes data; or zero
}

// item is one message or state.
type item struct {
	cost   int64
	period int           // in which it has found room
	given  chan struct{} // closed if it has found room after a wait
}

// take counts an item, and reports whether it has found room. An item that can wait lets earlier
// ones go first, or a large item would never fit.
func (u *userData) take(it *item, canWait bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if canWait && len(u.queue) > 0 {
		return false
	}
	return u.add(it)
}

// add counts an item if it fits. The caller holds u.mu.
func (u *userData) add(it *item) bool {
	waiting := u.waiting.Load()
	if waiting > 0 && waiting+it.cost > userDataMax {
		return false
	}
	u.waiting.Add(it.cost)
	it.period = u.period
	return true
}

// await is like take, but waits for up to timeout, or until ctx ends or callbacks are blocked.
func (u *userData) await(ctx context.Context, it *item, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.queue) == 0 && u.add(it) {
		return true
	}
	it.given = make(chan struct{})
	u.queue = append(u.queue, it)
	if u.blockedAt.IsZero() {
		u.beginPeriod()
	}
	for ctx.Err() == nil && time.Now().Before(u.blockedAt) {
		blocked := time.After(time.Until(u.blockedAt))
		u.mu.Unlock()
		select {
		case <-it.given:
		case <-blocked:
		case <-ctx.Done():
		}
		u.mu.Lock()
		if !slices.Contains(u.queue, it) {
			return true
		}
	}
	u.queue = slices.DeleteFunc(u.queue, func(other *item) bool { return other == it })
	u.serveQueue()
	return u.add(it) // a short item may fit although those before it do not
}

// serveQueue gives room to the first items of the queue, as far as they fit. The caller holds u.mu.
func (u *userData) serveQueue() {
	for len(u.queue) > 0 && u.add(u.queue[0]) {
		close(u.queue[0].given)
		u.queue = slices.Delete(u.queue, 0, 1)
	}
}

// release undoes take or await, and gives the room to the items that wait for it.
func (u *userData) release(it *item) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting.Add(-it.cost)
	u.serveQueue()
	switch {
	case it.period == u.period:
	case len(u.queue) > 0:
		u.beginPeriod()
	default:
		u.blockedAt = time.Time{}
	}
}

// beginPeriod gives the program CallbackTimeout to take data. The caller holds u.mu.
func (u *userData) beginPeriod() {
	u.period++
	u.blockedAt = time.Now().Add(CallbackTimeout)
}
