//go:build race

package testkit

// RaceEnabled is true if the race detector is on.
const RaceEnabled = true
