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

// Virtual time stops at the end of a synctest bubble, and the runtime panics if a goroutine is
// left, even one that only sleeps. Stack traces are the only place that names a goroutine's bubble.

// bubbleEnd waits for the goroutines that the clusters of one bubble have left. It runs after the
// cleanup of all these clusters, but before one that the test has registered earlier.
type bubbleEnd struct {
	bubble    string
	awaitsAll atomic.Bool // a cluster is from NewClusterWithSeeds

	mu          sync.Mutex
	closeErrors []error
}

// bubbleEnds has the *bubbleEnd of each bubble with a cluster.
var bubbleEnds sync.Map

// endOfBubble returns the bubbleEnd of t. Outside a bubble, that never runs.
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

// run does not fail the test, because a later cleanup may still end a goroutine.
func (b *bubbleEnd) run(t testing.TB) {
	left := b.awaitGoroutines()
	if len(left) > 0 {
		t.Logf("memberlisttest: goroutines still run after the test, so synctest panics unless a later cleanup ends them. "+
			"%s\nThe first of %d:\n%s", b.advice(), len(left), left[0])
	}
}

// recordCloseError keeps the error of a service's closer, which may explain a goroutine that is left.
func (b *bubbleEnd) recordCloseError(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeErrors = append(b.closeErrors, err)
}

// advice says what to change in a test that leaves goroutines.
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

// awaitGoroutines lets virtual time pass while goroutines need it, and returns those that are left.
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

// needsTime reports whether a goroutine is worth a wait. The others may check something
// periodically until a later cleanup ends them, and would find the members shut down.
func (b *bubbleEnd) needsTime(trace string) bool {
	return b.awaitsAll.Load() || stacktrace.InLibrary(trace)
}
