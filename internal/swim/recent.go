package swim

import (
	"math/rand/v2"
	"time"
)

// Most members that have been gone for long are pods that never return. They must not delay the
// reconnection to members that failed recently. So recently lost members are retried as if there
// were no others, and older ones have a separate schedule.
const (
	// LostTogether is the time within which losses are treated as equally old, like those of one
	// partition.
	LostTogether = time.Minute

	// alwaysRecent is how many of the latest losses are treated as recent, however old they are.
	alwaysRecent = 4
)

// SplitLosses divides all, which has the oldest loss first, into older and recent losses.
func SplitLosses[T any](all []T, lostAt func(T) time.Time) (older, recent []T) {
	i := max(0, len(all)-alwaysRecent)
	for i > 0 && lostAt(all[len(all)-1]).Sub(lostAt(all[i-1])) < LostTogether {
		i--
	}
	return all[:i], all[i:]
}

// PickOlder picks a random element of older, which must not be empty. It prefers the newer losses
// at the end, but even the oldest has half the chance that a uniform choice would give it.
func PickOlder[T any](rng *rand.Rand, older []T) T {
	u := rng.Float64()
	return older[len(older)-1-int(u*u*float64(len(older)))]
}
