package swim

import (
	"testing"
	"time"
)

func TestSuspicionTimes(t *testing.T) {
	for _, tt := range []struct {
		mult, maxMult, n int
		probe            time.Duration
		k                int
		min, max         time.Duration
	}{
		{4, 6, 1, time.Second, 0, 4 * time.Second, 24 * time.Second},
		{4, 6, 3, time.Second, 0, 4 * time.Second, 24 * time.Second},
		{4, 6, 4, time.Second, 2, 4 * time.Second, 24 * time.Second},
		{4, 6, 10, time.Second, 2, 4 * time.Second, 24 * time.Second},
		{4, 6, 11, time.Second, 2, 4164 * time.Millisecond, 6 * 4164 * time.Millisecond},
		{4, 6, 50, time.Second, 2, 6792 * time.Millisecond, 6 * 6792 * time.Millisecond},
		{4, 6, 100, time.Second, 2, 8 * time.Second, 48 * time.Second},
		{4, 6, 1000, time.Second, 2, 12 * time.Second, 72 * time.Second},
		{6, 6, 100, 5 * time.Second, 4, 60 * time.Second, 360 * time.Second},
		{1, 6, 2, 50 * time.Millisecond, 0, 50 * time.Millisecond, 300 * time.Millisecond},
		// A node that does not probe still needs timeouts for the suspect messages that it hears.
		{4, 6, 10, 0, 2, 4 * time.Second, 24 * time.Second},
	} {
		p := Params{SuspicionMult: tt.mult, SuspicionMaxMult: tt.maxMult, ProbeInterval: tt.probe}
		k, lo, hi := p.SuspicionTimes(tt.n)
		if k != tt.k || lo != tt.min || hi != tt.max {
			t.Errorf("mult %d, %d members, probes every %v: k=%d %v..%v, want k=%d %v..%v",
				tt.mult, tt.n, tt.probe, k, lo, hi, tt.k, tt.min, tt.max)
		}
	}
}
