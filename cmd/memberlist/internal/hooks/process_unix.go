//go:build unix

package hooks

import (
	"context"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

func shell(line string) []string { return []string{"/bin/sh", "-c", line} }

// ownGroup puts a script into its own process group, so that signals also reach its children.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func terminateGroup(leader *os.Process) error { return syscall.Kill(-leader.Pid, syscall.SIGTERM) }

// killGroup waits until all processes of the group have ended, and kills those that remain when
// ctx ends.
func killGroup(ctx context.Context, leader *os.Process) {
	for syscall.Kill(-leader.Pid, 0) == nil {
		if ctx.Err() != nil {
			syscall.Kill(-leader.Pid, syscall.SIGKILL)
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// maxPipe is the most that a pipe holds, unless root has enlarged it.
const maxPipe = 1 << 20

// release handles the output pipe of a finished script when a background process still holds the
// pipe open. It stops the copying into out, adds what is already in the pipe, and discards all
// later output.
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
	// Keep reading, or the background process would die of SIGPIPE. Use cat as the reader, so that
	// a service which the script started also survives the agent's exit. cat and the goroutine end
	// when the last writer closes the pipe.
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
