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

func TestTimerThatIsDueWakesItsWaiterAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timer, start, woken := NewTimer(t.Context().Done()), time.Now(), make(chan bool)
		for _, d := range []time.Duration{0, -time.Second} {
			go func() { woken <- timer.Wait() }()
			synctest.Wait()
			timer.Set(d, false)
			if !<-woken || time.Since(start) != 0 {
				t.Errorf("set to %v, the timer has ended, or fired after %v", d, time.Since(start))
			}
		}
		timer.Set(0, false)
		timer.Set(time.Second, true)
		if !timer.Wait() || time.Since(start) != time.Second {
			t.Errorf("set again, the timer fired after %v, want 1s", time.Since(start))
		}
	})
}
