package memberlist

import "time"

// StopProcess suspends the timers of m, as if its process did not run. The test must also keep
// packets and streams from m. The returned function continues the process.
func StopProcess(m *Memberlist) (resume func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wakeup.timer.Stop() // alarm.due stays, so that no step sets the timer again
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.wakeup.timer.Reset(0)
	}
}

// SetClock makes the wall clock that version 2 of the encryption reads wrong by d.
func SetClock(m *Memberlist, d time.Duration) { m.sealer.skew.Store(int64(d / time.Second)) }
