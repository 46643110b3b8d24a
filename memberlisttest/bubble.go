package memberlisttest

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Virtual time stops at the end of a synctest bubble, and the runtime panics if a goroutine is
// left, even one that only sleeps. Stack traces are the only place that names a goroutine's bubble.

var (
	bubbleInTrace  = regexp.MustCompile(`\Agoroutine .*, synctest bubble (\d+)`)
	libraryInTrace = regexp.MustCompile(`\n` + regexp.QuoteMeta(module) + `[a-z/]*\.`)
)

// bubbleOf returns the number of the bubble in a goroutine's stack trace, or "".
func bubbleOf(trace string) string {
	if m := bubbleInTrace.FindStringSubmatch(trace); m != nil {
		return m[1]
	}
	return ""
}

func ownBubble() string { return bubbleOf(stackTraces(false)) }

func stackTraces(all bool) string {
	for size := 64 << 10; ; size *= 4 {
		buf := make([]byte, size)
		if n := runtime.Stack(buf, all); n < size {
			return string(buf[:n])
		}
	}
}

// leftIn returns the stack traces of a bubble's goroutines, except those that run the test.
func leftIn(bubble string) (traces []string) {
	for trace := range strings.SplitSeq(stackTraces(true), "\n\n") {
		runsTest := strings.Contains(trace, "\ntesting.tRunner(") || strings.Contains(trace, "\ntesting/synctest.")
		if !runsTest && bubbleOf(trace) == bubble {
			traces = append(traces, trace)
		}
	}
	return traces
}

// awaitedBubbles has the bubbles with a cluster. Only the first cluster of each waits, because its
// cleanup runs after that of the others.
var awaitedBubbles sync.Map

// awaitGoroutinesAtEnd lets virtual time pass after the test, until the members' goroutines have ended.
// One that stays is no failure yet, because a cleanup function that runs later may end it.
func awaitGoroutinesAtEnd(t testing.TB) {
	bubble := ownBubble()
	if bubble == "" {
		return
	}
	if _, awaited := awaitedBubbles.LoadOrStore(bubble, true); awaited {
		return
	}
	// A goroutine that the test has started by itself may check something until a later cleanup.
	fromTest := " in goroutine " + strings.Fields(stackTraces(false))[1] + "\n"
	ofMember := func(trace string) bool {
		return !strings.Contains(trace, fromTest) || libraryInTrace.MatchString(trace)
	}
	t.Cleanup(func() {
		defer awaitedBubbles.Delete(bubble)
		began := time.Now()
		var left []string
		for _, after := range []time.Duration{time.Nanosecond, time.Second, 10 * time.Second, time.Minute, serviceTimeout} {
			time.Sleep(after - time.Since(began))
			left = leftIn(bubble)
			if !slices.ContainsFunc(left, ofMember) {
				break
			}
		}
		if len(left) > 0 {
			t.Logf("memberlisttest: goroutines still run %v after the test, so synctest panics unless a later cleanup ends them. "+
				"End them in a method of your service that is named Close or Shutdown, or when t.Context() is done. "+
				"The first of %d:\n%s", time.Since(began).Round(time.Second), len(left), left[0])
		}
	})
}
