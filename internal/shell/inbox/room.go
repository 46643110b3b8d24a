package inbox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// userDataMax bounds the bytes from streams that wait for the Delegate, or are in its
	// callbacks. A single item may be longer if no other waits.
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
	queue []*request // oldest first

	// The program has taken data if waiting falls below lowest. The return of just any callback
	// would not show that: short items still fit beside those of a blocked callback.
	lowest    int64
	blockedAt time.Time // when callbacks count as blocked, unless the program takes data; or zero
}

// request is an item that waits for room.
type request struct {
	cost  int64
	given chan struct{} // closed when cost has been counted
}

// take counts cost bytes, and reports whether they have found room.
func (u *userData) take(cost int64) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.add(cost)
}

// add is take for a caller that holds u.mu.
func (u *userData) add(cost int64) bool {
	waiting := u.waiting.Load()
	if waiting > 0 && waiting+cost > userDataMax {
		return false
	}
	u.waiting.Add(cost)
	return true
}

// await is like take, but waits for up to timeout, or until ctx ends or callbacks are blocked.
func (u *userData) await(ctx context.Context, cost int64, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := &request{cost, make(chan struct{})}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.add(cost) {
		return true
	}
	u.queue = append(u.queue, r)
	if u.blockedAt.IsZero() {
		u.expectProgress()
	}
	for ctx.Err() == nil && time.Now().Before(u.blockedAt) {
		blocked := time.After(time.Until(u.blockedAt))
		u.mu.Unlock()
		select {
		case <-r.given:
		case <-blocked:
		case <-ctx.Done():
		}
		u.mu.Lock()
		if !slices.Contains(u.queue, r) {
			return true
		}
	}
	u.queue = slices.DeleteFunc(u.queue, func(other *request) bool { return other == r })
	return false
}

// release undoes take or await, and gives the room to the items that wait for it.
func (u *userData) release(cost int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	left := u.waiting.Add(-cost)
	for len(u.queue) > 0 && u.add(u.queue[0].cost) {
		close(u.queue[0].given)
		u.queue = slices.Delete(u.queue, 0, 1)
	}
	switch {
	case left >= u.lowest:
	case len(u.queue) > 0:
		u.expectProgress()
	default:
		u.blockedAt = time.Time{}
	}
}

// expectProgress gives the program CallbackTimeout to take data. The caller holds u.mu.
func (u *userData) expectProgress() {
	u.lowest = u.waiting.Load()
	u.blockedAt = time.Now().Add(CallbackTimeout)
}
