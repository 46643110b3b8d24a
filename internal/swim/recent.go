package swim

import (
	"math/rand/v2"
	"time"
)

// Most members that have been gone for long are pods that never return. So each search for lost members tries the
// recent losses as if there were no others, and gives the older ones attempts of their own.
const (
	// LostTogether is the time within which losses count as equally old, like those of one partition.
	LostTogether = time.Minute

	// alwaysRecent is how many of the last losses are recent at any age.
	alwaysRecent = 4
)

// SplitLosses divides a list that has the oldest loss first.
func SplitLosses[T any](all []T, lostAt func(T) time.Time) (older, recent []T) {
	i := max(0, len(all)-alwaysRecent)
	for i > 0 && lostAt(all[len(all)-1]).Sub(lostAt(all[i-1])) < LostTogether {
		i--
	}
	return all[:i], all[i:]
}

// PickOlder picks one of the older losses, of which there must be some. It prefers the end of the list, but even the
// oldest has half the chance that an even choice would give it.
func PickOlder[T any](rng *rand.Rand, older []T) T {
	u := rng.Float64()
	return older[len(older)-1-int(u*u*float64(len(older)))]
}
