//go:build !race

package testkit

// RaceEnabled is true if the race detector is on. Tests cannot count allocations or
// measure speed then, because the race detector allocates memory too.
const RaceEnabled = false
