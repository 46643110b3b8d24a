package interop

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
)

// tester has the methods of *testing.T that a cluster needs. Tests on the real clock use an attempt.
type tester interface {
	Helper()
	Failed() bool
	FailNow()
	Error(args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// attempt is one run of a test on the real clock. It records failures and does not report them, so
// that realTime can repeat the test.
type attempt struct {
	failed bool
	log    strings.Builder
}

func (a *attempt) Helper()      {}
func (a *attempt) Failed() bool { return a.failed }
func (a *attempt) FailNow()     { a.failed = true; runtime.Goexit() }
func (a *attempt) Error(args ...any) {
	a.failed = true
	fmt.Fprintln(&a.log, args...)
}
func (a *attempt) Errorf(format string, args ...any) {
	a.failed = true
	a.Logf(format, args...)
}
func (a *attempt) Fatalf(format string, args ...any) {
	a.Errorf(format, args...)
	a.FailNow()
}
func (a *attempt) Logf(format string, args ...any) {
	fmt.Fprintf(&a.log, format+"\n", args...)
}

const (
	attempts = 5

	// starved is the shortest pause of this process that excuses a failure. On sockets a suspicion
	// lasts more than four seconds, but a refutation needs several goroutines to run several times.
	starved = time.Second
)

// realTime runs f on the real clock. It runs f again if f failed and this process was paused meanwhile.
func realTime(t *testing.T, f func(t tester)) {
	for i := 1; ; i++ {
		a := new(attempt)
		watch := watchClock()
		ended := make(chan struct{})
		go func() { // so that FailNow ends the attempt and not the test
			defer close(ended)
			f(a)
		}()
		<-ended
		paused := watch.end()
		switch {
		case !a.failed:
			t.Log(a.log.String())
			return
		case paused < starved:
			t.Fatal(a.log.String())
		case i == attempts:
			t.Skipf("no result: in each of %d attempts this process was paused for a second or more. The last attempt was paused for %v, and logged:\n%s", attempts, paused, a.log.String())
		}
		t.Logf("attempt %d failed while this process did not run for %v; again", i, paused)
	}
}

// clockWatch measures for how long this process does not run.
type clockWatch struct {
	stop  chan struct{}
	worst chan time.Duration
}

func watchClock() *clockWatch {
	w := &clockWatch{make(chan struct{}), make(chan time.Duration)}
	go w.loop()
	return w
}

// loop runs until end is called.
func (w *clockWatch) loop() {
	const tick = 50 * time.Millisecond
	var worst time.Duration
	for {
		asleep := time.Now()
		select {
		case <-w.stop:
			w.worst <- worst
			return
		case <-time.After(tick):
			worst = max(worst, time.Since(asleep)-tick)
		}
	}
}

// end returns the longest pause.
func (w *clockWatch) end() time.Duration {
	close(w.stop)
	return <-w.worst
}
