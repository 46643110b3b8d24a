//go:build !linux

package testkit

import "time"

// WaitedForCPU returns zero, because this system does not count the time.
func WaitedForCPU() time.Duration { return 0 }
