package broadcast

import (
	"testing"
	"time"
)

func TestMessageBehindTheWindowCountsAsMissed(t *testing.T) {
	for last, want := range map[uint64]int{windowSize: 0, windowSize + 1: 1, 2 * windowSize: 1} {
		h := newHistory(start)
		h.note(start, record{number: last, previous: last - 1}) // overtakes all others
		for previous := range last {
			h.note(start, record{number: previous + 1, previous: previous})
		}
		if missed, _ := h.expire(start.Add(time.Hour)); len(missed) != want {
			t.Errorf("%d messages: %d reports, want %d", last, len(missed), want)
		}
	}
}
