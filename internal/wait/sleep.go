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
type Backoff struct{ pause time.Duration }

// Wait pauses after a failure. It returns false if ctx has ended.
func (b *Backoff) Wait(ctx context.Context) bool {
	b.pause = min(max(2*b.pause, 5*time.Millisecond), time.Second)
	return Sleep(ctx, b.pause)
}

// Reset makes the next pause the shortest one. Call it after a success.
func (b *Backoff) Reset() { b.pause = 0 }
