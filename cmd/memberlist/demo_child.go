package main

import (
	"io"
	"os"
	"os/exec"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// startChild runs this program again, as the member that the demo kills. kill sends SIGKILL and
// waits for the end of the process; it may be called more than once.
func startChild(seed string, logs io.Writer) (kill func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	child := exec.Command(self, "demo", "-child", seed)
	child.Stderr = logs
	// The child exits when its standard input ends. The kernel closes this pipe even if the demo
	// crashes, so the child is never left running.
	if _, err := child.StdinPipe(); err != nil {
		return nil, err
	}
	if err := child.Start(); err != nil {
		return nil, err
	}
	return func() {
		child.Process.Kill()
		child.Wait()
	}, nil
}

// runChild is the child process. It is a member until its standard input ends.
func runChild(seed string, std streams) error {
	node, err := joinAsVictim(demoConfig(demoVictim, std.err), seed)
	if err != nil {
		return err
	}
	defer node.Shutdown()
	io.Copy(io.Discard, std.in)
	return nil
}

func joinAsVictim(c *memberlist.Config, seed string) (*serf.Serf, error) {
	m, err := startMember(c)
	if err != nil {
		return nil, err
	}
	if _, err := m.node.Join([]string{seed}, true); err != nil {
		m.node.Shutdown()
		return nil, err
	}
	return m.node, nil
}
