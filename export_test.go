package memberlist

import "time"

// StopProcess suspends the timers of m, as if its process did not run. The test must also keep
// packets and streams from m. The returned function continues the process.
func StopProcess(m *Memberlist) (resume func()) {
	m.driver.Suspend()
	return m.driver.Wake
}

// SetClock shifts the wall clock of m by d. Only version 2 of the encryption sees the shift.
func SetClock(m *Memberlist, d time.Duration) { m.codec.Sealer.Shift(d) }
