//go:build !go1.26

package wait

import "time"

// go125Timer works around go.dev/issue/76052 by never resetting its time.Timer to zero or less.
// Under testing/synctest, Go 1.25 can deadlock in such a Reset while a goroutine waits for the
// timer, so users' tests would hang.
type go125Timer struct {
	goTimer
	due chan struct{} // holds a value after a Set with d <= 0
}

func forThisGo(t goTimer) Timer { return go125Timer{t, make(chan struct{}, 1)} }

func (t go125Timer) clearDue() {
	select {
	case <-t.due:
	default:
	}
}

func (t go125Timer) Stop() {
	t.clearDue()
	t.goTimer.Stop()
}

func (t go125Timer) Set(d time.Duration, rests bool) {
	if d <= 0 {
		t.Stop()
		t.due <- struct{}{}
		return
	}
	t.clearDue()
	t.goTimer.Set(d, rests)
}

func (t go125Timer) Wait() bool {
	select {
	case <-t.end:
		return false
	case <-t.due:
	case <-t.timer.C:
	}
	return true
}
