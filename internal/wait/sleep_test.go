package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesUpToItsMaximum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var b Backoff
		wait := func() time.Duration {
			start := time.Now()
			if !b.Wait(ctx) {
				t.Error("gave up")
			}
			return time.Since(start)
		}
		for _, ms := range []time.Duration{5, 10, 20, 40, 80, 160, 320, 640, 1000, 1000} {
			if got := wait(); got != ms*time.Millisecond {
				t.Errorf("waited %v, want %d ms", got, ms)
			}
		}
		b.Reset()
		if got := wait(); got != 5*time.Millisecond {
			t.Errorf("waited %v after a success, want 5 ms", got)
		}
		cancel()
		if start := time.Now(); b.Wait(ctx) || time.Since(start) != 0 {
			t.Error("waited although it is over")
		}
	})
}
