package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// TestSuspicionDeadlines has the examples of Lifeguard's schedule: each
// further accuser counts for less.
func TestSuspicionDeadlines(t *testing.T) {
	start := time.Unix(0, 0)
	for _, tt := range []struct {
		k        int
		min, max time.Duration
		timeouts []time.Duration // after 0, 1, 2, ... confirmations
	}{
		{0, 4 * time.Second, 24 * time.Second, []time.Duration{4 * time.Second, 4 * time.Second}},
		{2, 4 * time.Second, 24 * time.Second, []time.Duration{24 * time.Second, 11381 * time.Millisecond, 4 * time.Second, 4 * time.Second}},
		{3, 2 * time.Second, 30 * time.Second, []time.Duration{30 * time.Second, 16 * time.Second, 7810 * time.Millisecond, 2 * time.Second}},
	} {
		s := &suspicion{start: start, accuser: "first", k: tt.k, min: tt.min, max: tt.max}
		for c, want := range tt.timeouts {
			if c > 0 {
				s.confirm(fmt.Sprint("accuser ", c))
			}
			if got := s.deadline().Sub(start).Truncate(time.Millisecond); got != want {
				t.Errorf("k=%d, %d confirmations: %v, want %v", tt.k, c, got, want)
			}
		}
	}
}

func TestSuspicionCountsEachAccuserOnce(t *testing.T) {
	s := &suspicion{start: time.Unix(0, 0), accuser: "a", k: 2, min: time.Second, max: 6 * time.Second}
	for _, tt := range []struct {
		from  string
		isNew bool
	}{{"a", false}, {"b", true}, {"b", false}, {"a", false}, {"c", true}, {"d", false}} {
		if got := s.confirm(tt.from); got != tt.isNew {
			t.Errorf("%s counts as a new confirmation = %v, want %v; the accuser is %s, and the confirmers are now %v",
				tt.from, got, tt.isNew, s.accuser, s.confirmers)
		}
	}
	if len(s.confirmers) != 2 {
		t.Errorf("%d confirmers kept, want k = 2", len(s.confirmers))
	}
}

// Above 100 members more confirmations take the place of more time, and no suspicion lasts longer
// than SWIM and Lifeguard say.
func TestSuspicionIsCapped(t *testing.T) {
	with, without := swim.LAN(), swim.LAN().Without("capped suspicion")
	for n, needed := range map[int]int{100: 2, 128: 2, 999: 2, 1000: 3, 10_000: 4, 100_000: 5} {
		capped, plain := newSuspicion(&with, protocolStart, "a", n, n), newSuspicion(&without, protocolStart, "a", n, n)
		for confirmations := range 7 {
			want := plain.timeout()
			if confirmations >= needed {
				want = 8 * time.Second
			}
			if got := capped.timeout(); got != want {
				t.Errorf("%d members, %d confirmations: %v, want %v", n, confirmations, got, want)
			}
			capped.confirm(fmt.Sprint(confirmations))
			plain.confirm(fmt.Sprint(confirmations))
		}
	}
}
