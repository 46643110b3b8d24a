//go:build unix

package hooks

import (
	"os"
	"syscall"
	"time"
)

func shell(line string) []string { return []string{"/bin/sh", "-c", line} }

// ownGroup lets signals reach the processes that a script starts.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func terminateGroup(leader *os.Process) error { return syscall.Kill(-leader.Pid, syscall.SIGTERM) }

// killGroup waits until the group is empty, and kills what is left of it at the deadline.
func killGroup(leader *os.Process, deadline time.Time) {
	for syscall.Kill(-leader.Pid, 0) == nil {
		if time.Now().After(deadline) {
			syscall.Kill(-leader.Pid, syscall.SIGKILL)
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}
