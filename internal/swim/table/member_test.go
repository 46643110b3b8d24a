package table

import (
	"testing"
	"time"
	"unsafe"
)

func TestRoundTripFollowsWhatIsMeasured(t *testing.T) {
	var r RoundTrip
	for range 50 {
		r.Observe(2 * time.Millisecond)
	}
	if got := r.Timeout(); got < 2*time.Millisecond || got > 3*time.Millisecond {
		t.Errorf("timeout after steady 2 ms: %v", got)
	}
	r.Observe(50 * time.Millisecond)
	if got := r.Timeout(); got < 30*time.Millisecond {
		t.Errorf("timeout after an outlier of 50 ms: %v, which would call the next one late", got)
	}
	for range 50 {
		r.Observe(10 * time.Millisecond)
	}
	if got := r.Timeout(); got < 9*time.Millisecond || got > 15*time.Millisecond {
		t.Errorf("timeout after steady 10 ms: %v", got)
	}
	r.Observe(-time.Second) // a clock that went back
	r.Observe(1000 * time.Hour)
	if r.Timeout() <= 0 {
		t.Errorf("timeout %v after absurd measurements", r.Timeout())
	}
}

func TestRoundTripsAreSmall(t *testing.T) {
	if size := unsafe.Sizeof(RoundTrip{}); size != 8 {
		t.Errorf("a round trip takes %d bytes, want 8", size)
	}
}
