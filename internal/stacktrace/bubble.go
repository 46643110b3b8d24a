package stacktrace

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"time"
)

// StopsVirtualClock reports whether goroutine g is stuck at a mutex under testing/synctest. The
// virtual clock then stands still, so a wait for g would never time out, and the caller may hold
// that mutex. To find out, it lets g run until g blocks or done is closed. With the real clock it
// returns false at once.
func StopsVirtualClock(g Goroutine, done <-chan struct{}) bool {
	if now := time.Now(); now != now.Round(0) {
		return false // only the real clock has a monotonic reading
	}
	for locked := 0; locked < lockedChecks; {
		for range yieldsPerCheck {
			select {
			case <-done:
				return false
			default:
				runtime.Gosched()
			}
		}
		switch state := stateOf(g); {
		case !strings.Contains(state, "synctest"), strings.Contains(state, "durable"):
			return false
		case strings.Contains(state, "Mutex"):
			locked++
		}
	}
	return true
}

const (
	// yieldsPerCheck is how often to yield between two checks of a goroutine's state, enough for
	// most callbacks to finish. A check is expensive, because it dumps the stacks of all
	// goroutines.
	yieldsPerCheck = 1000

	// lockedChecks is how many checks must find the goroutine waiting for a mutex. One is not
	// enough, because other goroutines may hold the mutex briefly.
	lockedChecks = 3
)

// stateOf returns the state in the stack trace of g, such as "sleep (durable), synctest bubble 1",
// or "" if g has ended.
func stateOf(g Goroutine) string {
	_, rest, _ := strings.Cut(stackTraces(true), fmt.Sprintf("\n%s%d [", header, g))
	state, _, _ := strings.Cut(rest, "]")
	return state
}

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

// OwnBubble returns the number of the caller's synctest bubble, or "".
func OwnBubble() string { return bubbleOf(stackTraces(false)) }

func stackTraces(all bool) string {
	for size := 64 << 10; ; size *= 4 {
		if text := read(make([]byte, size), all); len(text) < size {
			return string(text)
		}
	}
}

// LeftIn returns the stack traces of a bubble's goroutines, except those that run the test.
func LeftIn(bubble string) (traces []string) {
	for trace := range strings.SplitSeq(stackTraces(true), "\n\n") {
		runsTest := strings.Contains(trace, "\ntesting.tRunner(") || strings.Contains(trace, "\ntesting/synctest.")
		if !runsTest && bubbleOf(trace) == bubble {
			traces = append(traces, trace)
		}
	}
	return traces
}

// InLibrary reports whether a trace from LeftIn has a function of this library.
func InLibrary(trace string) bool { return libraryInTrace.MatchString(trace) }
