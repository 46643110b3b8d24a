package testkit

import (
	"testing"
	"time"
)

// Await calls ask once in each interval until ok is true. After timeout it fails the
// test. The message says what the test waited for, and the last value of got.
func Await(t testing.TB, what string, interval, timeout time.Duration, ask func() (got any, ok bool)) {
	t.Helper()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	deadline := time.After(timeout)
	for {
		got, ok := ask()
		if ok {
			return
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("waiting for %s, have %+v", what, got)
		}
	}
}
