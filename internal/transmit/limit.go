package transmit

import "math"

// Limit returns how often each of n members sends one update:
// mult * (1 + log10(n)), rounded up, and at least once.
//
// When every member sends an update λ times, to members chosen at random, each
// member misses it with probability e^-λ, so all n are reached with
// probability exp(-n e^-λ). λ must therefore grow with log(n) (SWIM, section
// 4.1). SteppedLimit grows in steps: with mult = 4, 99 members send the update 8
// times, and with a probability of 3.3 % some member does not hear it before the
// next push/pull; 100 members send it 12 times, and the probability is 0.06 %.
// Limit is the smooth curve through the upper corner of each step, at 1, 10, 100
// and 1000 members, and never below SteppedLimit:
//
//	members               1   5   9  10  50  99  100  999  1000
//	mult=4, SteppedLimit  4   4   4   8   8   8   12   12    16
//	mult=4, Limit         4   7   8   8  11  12   12   16    16
func Limit(mult, n int) int {
	if mult <= 0 {
		return 1
	}
	// At powers of ten the computed logarithm may be a little above the integer,
	// which must not cost another transmission.
	const rounding = 1e-9
	limit := math.Ceil(float64(mult)*(1+math.Log10(float64(max(n, 1)))) - rounding)
	return int(min(limit, math.MaxInt32))
}

// SteppedLimit returns mult * ceil(log10(n+1)), which is mult for each decimal
// digit of n, and at least 1. TransmitLimitedQueue promises this formula.
func SteppedLimit(mult, n int) int {
	digits := 0
	for ; n > 0; n /= 10 {
		digits++
	}
	if digits > 0 && mult > math.MaxInt/digits {
		return math.MaxInt
	}
	return max(mult*digits, 1)
}
