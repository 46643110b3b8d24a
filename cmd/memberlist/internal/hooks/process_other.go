//go:build !unix

package hooks

import (
	"io"
	"os"
	"syscall"
	"time"
)

// shell needs an sh in the PATH.
func shell(line string) []string { return []string{"sh", "-c", line} }

// Without signals and process groups, the script itself is killed at its timeout, and its children are not.

func ownGroup() *syscall.SysProcAttr          { return nil }
func terminateGroup(leader *os.Process) error { return leader.Kill() }
func killGroup(*os.Process, time.Time)        {}

// release lets the copying go on until the last writer has ended, because a read from a pipe cannot be interrupted here.
func release(pipe *os.File, copied <-chan struct{}, _ io.Writer) {
	go func() {
		<-copied
		pipe.Close()
	}()
}
