// Package target reports figures that miss their targets, in the form that `make measure` copies
// into docs/measurements.md.
package target

import (
	"fmt"
	"os"
	"testing"
)

// Enforced reports whether a missed target fails the program. `make measure` switches that off and
// reads the messages instead, so that a failure there always means a broken run.
func Enforced() bool { return os.Getenv("MEASURE_TARGETS") != "report" }

// Message returns the line that describes a missed target.
func Message(what string, want, got any) string {
	return fmt.Sprintf("Missed target: %s. The target is %v; measured %v.", what, want, got)
}

// Missed reports a missed target, and fails the test if targets are enforced.
func Missed(t testing.TB, what string, want, got any) {
	t.Helper()
	if Enforced() {
		t.Error(Message(what, want, got))
		return
	}
	fmt.Println(Message(what, want, got)) // t.Log would print nothing without -v
}

// AtMost calls [Missed] unless got is at most limit.
func AtMost[T ~int | ~int64 | ~float64](t testing.TB, what string, limit, got T) {
	t.Helper()
	if got <= limit {
		return
	}
	Missed(t, what, "at most "+rounded(limit), rounded(got))
}

func rounded(figure any) string {
	if f, ok := figure.(float64); ok {
		return fmt.Sprintf("%.4g", f)
	}
	return fmt.Sprint(figure)
}
