package health

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestAwarenessStaysInRange(t *testing.T) {
	a := New(&swim.Params{AwarenessMax: 8}, nil)
	for _, tt := range []struct {
		delta, score int
		changed      bool
	}{{-1, 0, false}, {1, 1, true}, {3, 4, true}, {9, 7, true}, {1, 7, false}, {0, 7, false}, {-1, 6, true}, {-99, 0, true}} {
		if changed := a.Adjust(tt.delta); changed != tt.changed || a.score != tt.score {
			t.Errorf("Adjust(%d): score %d changed %v, want %d %v", tt.delta, a.score, changed, tt.score, tt.changed)
		}
	}
}

// TestAwarenessOfOne: a multiplier of 1 switches the mechanism off, and 0 must
// not make deadlines vanish (H25).
func TestAwarenessOfOne(t *testing.T) {
	for _, limit := range []int{0, 1} {
		a := New(&swim.Params{AwarenessMax: limit}, nil)
		a.Adjust(5)
		if a.Scale(time.Second) != time.Second {
			t.Errorf("max %d: a second became %v", limit, a.Scale(time.Second))
		}
	}
}

func TestAwarenessScales(t *testing.T) {
	a := New(&swim.Params{AwarenessMax: 8}, nil)
	a.Adjust(2)
	if got := a.Scale(500 * time.Millisecond); got != 1500*time.Millisecond {
		t.Errorf("half a second at score 2 is %v, want 1.5s", got)
	}
}
