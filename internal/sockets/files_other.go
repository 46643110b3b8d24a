//go:build !unix

package sockets

import "math"

// FileLimit returns a large number, because this system has no limit of file descriptors.
func FileLimit() int { return math.MaxInt32 }
