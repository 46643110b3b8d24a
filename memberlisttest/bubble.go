package memberlisttest

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/stacktrace"
)

// At the end of a synctest bubble, virtual time stops, and the runtime panics if any goroutine
// remains, even one that only sleeps. This file prevents that panic: it lets virtual time pass
// until the remaining goroutines have ended. It finds them in stack traces, the only place that
// names a goroutine's bubble.

// bubbleEnd is a test cleanup that waits for the goroutines which the clusters of one bubble leave
// behind. It runs after the cleanups of all these clusters, but before any cleanup that the test
// has registered before its first cluster.
type bubbleEnd struct {
	bubble    string
	awaitsAll atomic.Bool // also wait for a service's goroutines; set by NewClusterWithSeeds

	mu          sync.Mutex
	closeErrors []error
}

// bubbleEnds maps each bubble that has a cluster to its *bubbleEnd.
var bubbleEnds sync.Map

// endOfBubble returns the bubbleEnd of the current bubble, and registers it as a cleanup of t on
// the first call. Outside a bubble it returns one that never runs.
func endOfBubble(t testing.TB) *bubbleEnd {
	b := &bubbleEnd{bubble: stacktrace.OwnBubble()}
	if b.bubble == "" {
		return b
	}
	if first, exists := bubbleEnds.LoadOrStore(b.bubble, b); exists {
		return first.(*bubbleEnd)
	}
	t.Cleanup(func() {
		defer bubbleEnds.Delete(b.bubble)
		b.run(t)
	})
	return b
}

// run waits for the remaining goroutines, and logs advice if some do not end. It does not fail the
// test, because a later cleanup may still end them.
func (b *bubbleEnd) run(t testing.TB) {
	left := b.awaitGoroutines()
	if len(left) > 0 {
		t.Logf("memberlisttest: goroutines still run after the test, so synctest panics unless a later cleanup ends them. "+
			"%s\nThe first of %d:\n%s", b.advice(), len(left), left[0])
	}
}

// recordCloseError stores an error from a service's Shutdown or Close. It may explain why a
// goroutine remains.
func (b *bubbleEnd) recordCloseError(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeErrors = append(b.closeErrors, err)
}

// advice returns a text that tells the author of the test how to end the remaining goroutines.
func (b *bubbleEnd) advice() string {
	advice := "End them in a method of your service that is named Close or Shutdown, or when t.Context() is done. "
	if b.awaitsAll.Load() {
		advice += "They then have five minutes."
	} else {
		advice += "Use NewClusterWithSeeds if that method takes a context, if the service embeds a Serf, " +
			"or if the goroutines need time to end, up to five minutes."
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := errors.Join(b.closeErrors...); err != nil {
		advice += "\nThat method must end them even if one of its steps fails, as Leave can after Kill:\n" + err.Error()
	}
	return advice
}

// awaitGoroutines lets up to serviceTimeout of virtual time pass for goroutines to end. It returns
// the stack traces of those that remain.
func (b *bubbleEnd) awaitGoroutines() (left []string) {
	began := time.Now()
	for _, after := range []time.Duration{instant, time.Second, 10 * time.Second, time.Minute, serviceTimeout} {
		time.Sleep(after - time.Since(began))
		left = stacktrace.LeftIn(b.bubble)
		if !slices.ContainsFunc(left, b.needsTime) {
			break
		}
	}
	return left
}

// needsTime reports whether to wait for the goroutine with this stack trace. Unless awaitsAll is
// set, only the library's goroutines are awaited. The test's own goroutines may poll the members
// until a later cleanup ends them, and during a wait they would find the members shut down.
func (b *bubbleEnd) needsTime(trace string) bool {
	return b.awaitsAll.Load() || stacktrace.InLibrary(trace)
}
