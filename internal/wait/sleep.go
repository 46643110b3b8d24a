package wait

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Until polls condition every millisecond, and reports whether it has become true before ctx ends.
// It is for short and rare waits.
func Until(ctx context.Context, condition func() bool) bool {
	for !condition() {
		if !Sleep(ctx, time.Millisecond) {
			return false
		}
	}
	return true
}

// Backoff is the delay after a failed accept or read. It doubles from 5 ms up to 1 s, so that a
// persistent error, such as too many open files, does not keep a CPU busy.
type Backoff struct{ delay time.Duration }

// Wait sleeps after a failure. It returns false if ctx has ended.
func (b *Backoff) Wait(ctx context.Context) bool {
	b.delay = min(max(2*b.delay, 5*time.Millisecond), time.Second)
	return Sleep(ctx, b.delay)
}

// Reset returns to the shortest delay. Call it after a success.
func (b *Backoff) Reset() { b.delay = 0 }

// Timer is a reusable timer for which one goroutine waits. Calls of Set and Stop must not overlap.
type Timer interface {
	// Set makes the timer fire after d, replacing any earlier setting. If rests is true, the node
	// is idle, so a cheap wake-up matters more than a punctual one.
	Set(d time.Duration, rests bool)
	Stop()

	// Wait blocks until the timer fires, which also unsets it. It returns false if the Timer has
	// ended.
	Wait() bool
}

type goTimer struct {
	timer *time.Timer
	end   <-chan struct{}
}

// NewTimer returns a Timer that is not set, and that ends when end is closed.
func NewTimer(end <-chan struct{}) Timer {
	t := goTimer{time.NewTimer(time.Hour), end}
	t.Stop()
	return t
}

func (t goTimer) Stop() { t.timer.Stop() }

func (t goTimer) Set(d time.Duration, rests bool) {
	if rests && t.timer.Stop() {
		// After a plain Reset, the Go runtime moves the timer in its heap only when the earlier of
		// the old and new times has come, and wakes two threads to do so. Make that happen now,
		// while the process is awake.
		t.timer.Reset(time.Nanosecond)
	}
	t.timer.Reset(d)
}

func (t goTimer) Wait() bool {
	select {
	case <-t.end:
		return false
	case <-t.timer.C:
		return true
	}
}
