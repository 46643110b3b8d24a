//go:build !unix

package testkit

import "time"

// CPUTime returns the wall time, because this system does not tell the CPU time.
func CPUTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
