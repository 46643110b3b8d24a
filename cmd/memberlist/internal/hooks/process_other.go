//go:build !unix

package hooks

import (
	"context"
	"io"
	"os"
	"syscall"
)

// shell returns the command that runs line in a shell. It needs an sh in the PATH.
func shell(line string) []string { return []string{"sh", "-c", line} }

// These systems have no signals or process groups, so a timeout kills only the script and not its
// children.

func ownGroup() *syscall.SysProcAttr          { return nil }
func terminateGroup(leader *os.Process) error { return leader.Kill() }
func killGroup(context.Context, *os.Process)  {}

// release closes the output pipe of a finished script in the background, once the last process that
// writes to it has ended. On these systems a read from a pipe cannot be interrupted.
func release(pipe *os.File, copied <-chan struct{}, _ io.Writer) {
	go func() {
		<-copied
		pipe.Close()
	}()
}
