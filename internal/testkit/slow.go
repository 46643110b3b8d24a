package testkit

import "testing"

// Slow skips a test in make quick. Tests of more than half a second call it.
func Slow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
}

// Heavy skips a test in make quick and in make race, so only make norace runs it. It is for
// a slow test whose concurrent code other tests already run under the race detector.
func Heavy(t *testing.T) {
	if Slow(t); RaceEnabled {
		t.Skip("too slow with the race detector; make norace runs it")
	}
}

// Size returns full, or small under the race detector. The detector makes a test five to ten
// times slower, and more members, seeds or minutes would only run the same code again.
func Size[T any](full, small T) T {
	if RaceEnabled {
		return small
	}
	return full
}
