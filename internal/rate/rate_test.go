package rate

import (
	"testing"
	"time"
)

func TestUnusedTimeIsSavedUpToOneBurst(t *testing.T) {
	var l Limiter
	now := time.Unix(0, 0)
	for _, step := range []struct {
		pause time.Duration
		want  int
	}{{0, 4}, {time.Second - 1, 0}, {1, 1}, {2 * time.Second, 2}, {time.Hour, 4}} {
		now = now.Add(step.pause)
		got := 0
		for range 10 {
			if l.Take(now, time.Second, 3*time.Second) {
				got++
			}
		}
		if got != step.want {
			t.Errorf("after %v, %d actions are allowed, want %d", step.pause, got, step.want)
		}
	}
}

func TestWindowLastsItsLength(t *testing.T) {
	var w Window
	start := time.Unix(1_800_000_000, 0)
	for _, step := range []struct {
		at   time.Duration
		want int
	}{{0, 1}, {time.Second - 1, 2}, {time.Second, 1}, {2500 * time.Millisecond, 1}, {3 * time.Second, 2}} {
		w.Renew(start.Add(step.at), time.Second)
		w.Count++
		if w.Count != step.want {
			t.Errorf("at %v: %d, want %d", step.at, w.Count, step.want)
		}
	}
}
