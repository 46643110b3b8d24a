//go:build unix

package hooks

import (
	"io"
	"os"
	"os/exec"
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

// maxPipe is the most that a pipe holds, unless root has enlarged it.
const maxPipe = 1 << 20

// release takes over the output of a call that has ended, while a process still keeps the pipe open.
// It ends the copying into out, adds what the script has left in the pipe, and has the rest thrown away.
func release(pipe *os.File, copied <-chan struct{}, out io.Writer) {
	pipe.SetReadDeadline(time.Unix(1, 0))
	<-copied
	pipe.SetReadDeadline(time.Time{})
	if raw, err := pipe.SyscallConn(); err == nil {
		raw.Read(func(fd uintptr) bool {
			rest := make([]byte, maxPipe)
			n, _ := syscall.Read(int(fd), rest) // the pipe does not block
			out.Write(rest[:max(n, 0)])
			return true
		})
	}
	// A writer without a reader dies of SIGPIPE. The reader is a process, so that a service outlives the agent too.
	// The reader and the goroutine end with the last writer.
	cat := exec.Command("cat")
	cat.Stdin = pipe
	cat.Env = []string{}
	cat.Dir = "/"
	cat.SysProcAttr = ownGroup()
	err := children.start(cat)
	go func() {
		if err != nil {
			io.Copy(io.Discard, pipe)
		}
		pipe.Close()
		if err == nil {
			children.wait(cat)
		}
	}()
}
