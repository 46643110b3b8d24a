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

// Backoff is the pause after a failed accept or read. It doubles from 5 ms to 1 s, so that a lasting
// error, such as too many open files, does not keep a processor busy.
type Backoff struct{ delay time.Duration }

// Wait pauses after a failure. It returns false if ctx has ended.
func (b *Backoff) Wait(ctx context.Context) bool {
	b.delay = min(max(2*b.delay, 5*time.Millisecond), time.Second)
	return Sleep(ctx, b.delay)
}

// Reset makes the next pause the shortest one. Call it after a success.
func (b *Backoff) Reset() { b.delay = 0 }

// Timer wakes one goroutine again and again. Calls of Set and Stop must not overlap.
type Timer interface {
	// Set replaces the time. rests says that the timer fires seldom, so that cheap wake-ups matter more than prompt ones.
	Set(d time.Duration, rests bool)
	Stop()

	// Wait returns false if the Timer has ended. Otherwise it is no longer set.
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
	return forThisGo(t)
}

func (t goTimer) Stop() { t.timer.Stop() }

func (t goTimer) Set(d time.Duration, rests bool) {
	if rests && t.timer.Stop() {
		// Go moves a timer in its heap only when the earlier of its two times has come, and wakes two threads for that.
		t.timer.Reset(time.Nanosecond) // not 0: see timer_go125.go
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
