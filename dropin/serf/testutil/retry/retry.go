// Package retry repeats a check in a test until the check passes.
package retry

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// Failer is the part of testing.T that this package needs.
type Failer interface {
	Log(args ...any)
	FailNow()
}

// Run is [RunWith] with [DefaultFailer].
func Run(t Failer, f func(r *R)) { RunWith(DefaultFailer(), t, f) }

// RunWith calls f until an attempt passes. If r gives up before that, RunWith logs each
// distinct message of the attempts and fails t.
func RunWith(r Retryer, t Failer, f func(r *R)) {
	var attempt R
	giveUp := func() {
		t.Log(strings.Join(attempt.messages, "\n"))
		t.FailNow()
	}
	for r.NextOr(giveUp) {
		attempt.failed = false
		// The attempt has a goroutine of its own, because FailNow ends that goroutine.
		var running sync.WaitGroup
		running.Go(func() { f(&attempt) })
		running.Wait()
		if !attempt.failed {
			return
		}
	}
}

// R takes the place of testing.T within an attempt.
type R struct {
	failed   bool
	messages []string
}

// Errorf marks the attempt as failed. The attempt goes on.
func (r *R) Errorf(format string, args ...any) { r.Error(fmt.Sprintf(format, args...)) }

// Error marks the attempt as failed. The attempt goes on.
func (r *R) Error(args ...any) {
	r.failed = true
	if text := fmt.Sprint(args...); !slices.Contains(r.messages, text) {
		r.messages = append(r.messages, text)
	}
}

// FailNow ends the attempt as failed.
func (r *R) FailNow() {
	r.failed = true
	runtime.Goexit()
}

// Fatalf is Errorf and then FailNow.
func (r *R) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }

// Fatal is Error and then FailNow.
func (r *R) Fatal(args ...any) {
	r.Error(args...)
	r.FailNow()
}

// Check calls Fatal if err is not nil.
func (r *R) Check(err error) {
	if err != nil {
		r.Fatal(err)
	}
}

// A Retryer decides when attempts are made.
type Retryer interface {
	// NextOr waits for the next attempt and returns true, or calls fail and returns false.
	NextOr(fail func()) bool
}

const pause = 25 * time.Millisecond

// DefaultFailer allows attempts for ten seconds, 25 ms apart.
func DefaultFailer() *Timer { return &Timer{Timeout: 10 * time.Second, Wait: pause} }

// TwoSeconds allows attempts for two seconds, 25 ms apart.
func TwoSeconds() *Timer { return &Timer{Timeout: 2 * time.Second, Wait: pause} }

// ThreeTimes allows three attempts, 25 ms apart.
func ThreeTimes() *Counter { return &Counter{Count: 3, Wait: pause} }

// A Counter allows Count attempts, with a pause of Wait between them.
type Counter struct {
	Count int
	Wait  time.Duration

	made int
}

// NextOr implements [Retryer].
func (c *Counter) NextOr(fail func()) bool {
	c.made++
	switch {
	case c.made > c.Count:
		fail()
		return false
	case c.made > 1:
		time.Sleep(c.Wait)
	}
	return true
}

// A Timer allows attempts until Timeout after the first, with a pause of Wait between them.
type Timer struct {
	Timeout time.Duration
	Wait    time.Duration

	began time.Time
}

// NextOr implements [Retryer].
func (t *Timer) NextOr(fail func()) bool {
	switch {
	case t.began.IsZero():
		t.began = time.Now()
	case time.Since(t.began) > t.Timeout:
		fail()
		return false
	default:
		time.Sleep(t.Wait)
	}
	return true
}
