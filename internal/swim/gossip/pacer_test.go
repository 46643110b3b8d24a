package gossip

import (
	"testing"
	"time"
)

// pacerRun sends each round when it is due, until lasts has passed, and counts the rounds.
func pacerRun(p *updatePacer, now time.Time, lasts, interval time.Duration, urgent bool) (rounds int, end time.Time) {
	for end = now.Add(lasts); ; rounds++ {
		if urgent {
			p.markUrgent()
		}
		due := p.nextFull(now, interval)
		if due.After(end) {
			return rounds, end
		}
		now = due
		p.sent(now, interval, true, 4)
	}
}

func TestPacer(t *testing.T) {
	const interval = 200 * time.Millisecond
	const batch = interval / batchShare
	start := time.Unix(1_000_000, 0)
	tests := []struct {
		name   string
		before func(p *updatePacer)
		due    time.Duration // of the next round, after start
	}{
		{"an update after a quiet time waits for more updates only", func(*updatePacer) {}, batch},
		{"so does an update after one round", func(p *updatePacer) { p.sent(start, interval, true, 4) }, batch},
		{"an update after a burst waits for an interval", func(p *updatePacer) {
			for range Burst {
				p.sent(start, interval, true, 4)
			}
		}, interval},
		{"rounds without updates are free", func(p *updatePacer) {
			for range 2 * Burst {
				p.sent(start, interval, false, 4)
			}
		}, batch},
		{"new members leave other updates their burst", func(p *updatePacer) {
			for range Burst {
				p.sent(start, interval, true, 4)
			}
			p.markUrgent()
		}, batch},
		{"other updates delay new members by few intervals", func(p *updatePacer) {
			for range Burst {
				p.sent(start, interval, true, 4)
			}
			for range Burst {
				p.markUrgent()
				p.sent(start, interval, true, 1)
			}
		}, Overdraft * interval},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var p updatePacer
			tt.before(&p)
			if got := p.nextFull(start, interval).Sub(start); got != tt.due {
				t.Errorf("the next round is due after %v, want %v", got, tt.due)
			}
		})
	}
}

// In the long run there is one round per interval, however many updates there are.
func TestPacerKeepsTheAverage(t *testing.T) {
	const interval = 200 * time.Millisecond
	for _, urgent := range []bool{false, true} {
		var p updatePacer
		now := time.Unix(1_000_000, 0)
		rounds, now := pacerRun(&p, now, time.Minute, interval, urgent)
		if want := int(time.Minute/interval) + Burst; rounds < want-2 || rounds > want {
			t.Errorf("urgent %v: %d rounds in the first minute, want %d", urgent, rounds, want)
		}
		rounds, _ = pacerRun(&p, now, time.Minute, interval, urgent)
		if rounds < 299 || rounds > 301 {
			t.Errorf("urgent %v: %d rounds in the second minute, want 300", urgent, rounds)
		}
	}
}

func TestPacerTicks(t *testing.T) {
	const interval = 200 * time.Millisecond
	start := time.Unix(1_000_000, 0)
	p := updatePacer{last: start}
	for after, want := range map[time.Duration]time.Duration{
		0: interval, interval / 2: interval, interval + 1: 2 * interval, 10*interval + interval/2: 11 * interval,
	} {
		if got := p.nextTick(start.Add(after), interval).Sub(start); got != want {
			t.Errorf("after %v: the next tick is at %v, want %v", after, got, want)
		}
	}
}
