//go:build unix

package testkit

import (
	"syscall"
	"time"
)

// CPUTime returns the CPU time that this process has used. Unlike wall time it does not depend on
// what other processes do.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return time.Duration(time.Now().UnixNano())
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
