package transmit

import (
	"math"
	"testing"
)

func TestTransmitLimit(t *testing.T) {
	for _, tt := range []struct{ mult, n, smooth, stepped int }{
		{4, 1, 4, 4},
		{4, 2, 6, 4},
		{4, 5, 7, 4},
		{4, 9, 8, 4},
		{4, 10, 8, 8},
		{4, 50, 11, 8},
		{4, 99, 12, 8},
		{4, 100, 12, 12},
		{4, 999, 16, 12},
		{4, 1000, 16, 16},
		{4, 10_000, 20, 20},
		{4, 1_000_000, 28, 28},
		{2, 1, 2, 2},
		{2, 99, 6, 4},
		{1, 1, 1, 1},
		{1, 0, 1, 1},
		{4, 0, 4, 1},
		{4, -7, 4, 1},
		{0, 100, 1, 1},
		{-4, 100, 1, 1},
		{math.MaxInt, 1, math.MaxInt32, math.MaxInt},
		{math.MaxInt, 100, math.MaxInt32, math.MaxInt},
		{math.MinInt, math.MaxInt, 1, 1},
	} {
		if got := Limit(tt.mult, tt.n); got != tt.smooth {
			t.Errorf("Limit(%d, %d) = %d, want %d", tt.mult, tt.n, got, tt.smooth)
		}
		if got := SteppedLimit(tt.mult, tt.n); got != tt.stepped {
			t.Errorf("SteppedLimit(%d, %d) = %d, want %d", tt.mult, tt.n, got, tt.stepped)
		}
	}
}

func TestTransmitLimitIsSmoothAndNeverBelowTheSteps(t *testing.T) {
	for mult := 1; mult <= 6; mult++ {
		for n := 1; n <= 20_000; n++ {
			limit := Limit(mult, n)
			if step := SteppedLimit(mult, n); limit < step {
				t.Fatalf("Limit(%d, %d) = %d, less than %d", mult, n, limit, step)
			}
			next := Limit(mult, n+1)
			if next < limit || n >= mult && next > limit+1 {
				t.Fatalf("Limit(%d, %d) = %d, but %d for one member more", mult, n, limit, next)
			}
		}
	}
}

// SWIM, section 4.1: λ log n transmissions reach all members with high
// probability. The test wants 99 % for each update, at any cluster size.
func TestTransmitLimitReachesEverybody(t *testing.T) {
	reached := func(n, limit int) float64 { return math.Exp(-float64(n) * math.Exp(-float64(limit))) }
	for n := 2; n <= 100_000; n++ {
		if p := reached(n, Limit(4, n)); p < 0.99 {
			t.Fatalf("%d members are all reached with probability %.4f", n, p)
		}
	}
	if p := reached(99, SteppedLimit(4, 99)); p > 0.97 {
		t.Fatalf("SteppedLimit reaches 99 members with probability %.4f, so Limit is not needed", p)
	}
}
