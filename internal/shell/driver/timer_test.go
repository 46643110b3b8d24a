package driver

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

// spyTimer remembers how it was last set.
type spyTimer struct {
	wait.Timer
	rests bool
}

func (s *spyTimer) Set(_ time.Duration, rests bool) { s.rests = rests }

func TestTimerRestsOnlyOnAQuietNode(t *testing.T) {
	for _, c := range []struct {
		name string
		gaps []time.Duration // in ms, between deadlines; the last one is checked
		late time.Duration
		want bool
	}{
		{"polls", []time.Duration{200, 200}, 0, true},
		{"a probe soon after a poll", []time.Duration{200, 40, 160}, 0, true},
		{"a probe shortly before a poll", []time.Duration{160, 40, 200}, 0, true},
		{"the same in a busy process", []time.Duration{160, 40, 200}, 5 * time.Millisecond, false},
		{"quick rounds", []time.Duration{200, 60, 60, 60}, 0, false},
		{"an urgent deadline", []time.Duration{200, 200, 10}, 0, false},
	} {
		timer := new(spyTimer)
		a, now := wakeup{timer: timer}, time.Now()
		for _, gap := range c.gaps {
			last, due := now, now.Add(gap*time.Millisecond)
			a.set(now, due)
			now = due.Add(c.late)
			a.fired(last, now)
		}
		if timer.rests != c.want {
			t.Errorf("%s: rests is %v", c.name, timer.rests)
		}
	}
}
