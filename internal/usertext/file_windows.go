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

// open opens a file, and retries while another program has it open exclusively, for example to
// rename it. Windows has no call that waits for this.
func open(path string) (*os.File, error) {
	for start := time.Now(); ; time.Sleep(sharingPoll) {
		f, err := os.Open(path)
		if !errors.Is(err, sharingViolation) || time.Since(start) >= sharingTimeout {
			return f, err
		}
	}
}
