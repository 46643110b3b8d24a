package usertext

import (
	"errors"
	"os"
	"syscall"
	"time"
)

const (
	sharingViolation = syscall.Errno(32)
	sharingTimeout   = 2 * time.Second
	sharingPoll      = 10 * time.Millisecond
)

// open waits while another program has the file for itself, as one does that is just giving the file its name.
// Windows has no call that waits for this.
func open(path string) (*os.File, error) {
	for start := time.Now(); ; time.Sleep(sharingPoll) {
		f, err := os.Open(path)
		if !errors.Is(err, sharingViolation) || time.Since(start) >= sharingTimeout {
			return f, err
		}
	}
}
