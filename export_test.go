package memberlist

import "time"

// StopProcess suspends the timers of m, as if its process did not run. The test must also keep
// packets and streams from m. The returned function continues the process.
func StopProcess(m *Memberlist) (resume func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wakeup.timer.Stop() // wakeup.due stays, so that no step sets the timer again
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.wakeup.timer.Reset(0)
	}
}

// SetClock shifts the wall clock of m by d. Only version 2 of the encryption sees the shift.
func SetClock(m *Memberlist, d time.Duration) { m.sealer.skew.Store(int64(d / time.Second)) }
