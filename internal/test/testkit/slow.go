package testkit

import (
	"flag"
	"runtime"
	"strings"
	"testing"
)

// Slow skips a test in make quick. Tests of more than half a second call it.
func Slow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
}

// Long moves a test from make test to make long. CONTRIBUTING.md says which tests call it. Such a
// test runs only if the flag -run selects it. Under the race detector it can use Size or Heavy.
//
// make long finds these tests in the source, so the test function itself must call Long.
func Long(t *testing.T) {
	t.Helper()
	whole := runsWhole(t)
	Slow(t)
	if !whole {
		t.Skip("make long runs it")
	}
}

// Sample is Long for a test with many seeds or cases, of which make test keeps a few. Sample returns
// all where a long test runs, and few elsewhere. The test function itself must call Sample.
func Sample[T any](t *testing.T, all, few T) T {
	t.Helper()
	if runsWhole(t) {
		return all
	}
	return few
}

// SampleUnlessRace is Sample, but returns all in make race too. It is for cases that the race
// detector should see after each change.
func SampleUnlessRace[T any](t *testing.T, all, few T) T {
	t.Helper()
	if runsWhole(t) || RaceEnabled {
		return all
	}
	return few
}

// runsWhole reports whether long tests run. Only Long, Sample and SampleUnlessRace call it.
func runsWhole(t *testing.T) bool {
	t.Helper()
	caller, _, _, _ := runtime.Caller(2)
	if !strings.HasSuffix(runtime.FuncForPC(caller).Name(), "."+t.Name()) {
		t.Fatal("testkit.Long or Sample is called by a helper or a subtest, where make long does not find it")
	}
	return flag.Lookup("test.run").Value.String() != ""
}

// Heavy skips a test in make quick and in make race. It is for a slow test whose concurrent code other
// tests already run under the race detector.
func Heavy(t *testing.T) {
	Slow(t)
	if RaceEnabled {
		t.Skip("too slow with the race detector")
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
