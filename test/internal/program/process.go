package program

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Process is a program that Start has started.
type Process struct {
	Cmd  *exec.Cmd
	Wait func() error // waits for the end; unlike Cmd.Wait, it may be called again, and concurrently

	t   *testing.T
	dir string
}

// Start starts cmd. The end of the test kills the process, and waits for it. Output for which cmd has no writer goes to
// files, so that the test neither wakes up for it nor blocks the process.
func Start(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, Wait: sync.OnceValue(cmd.Wait), t: t, dir: t.TempDir()}
	if cmd.Stdout == nil {
		cmd.Stdout = p.create("output")
	}
	if cmd.Stderr == nil {
		cmd.Stderr = p.create("log")
	}
	cmd.SysProcAttr = endWithParent()
	p.must(cmd.Start())
	t.Cleanup(p.Kill)
	return p
}

// Signal sends a signal, and does not wait.
func (p *Process) Signal(s os.Signal) { p.must(p.Cmd.Process.Signal(s)) }

// Kill ends the process if it still runs, and waits for it.
func (p *Process) Kill() {
	p.Cmd.Process.Kill()
	p.Wait()
}

// Output returns the whole lines that the standard output has had so far.
func (p *Process) Output() string { return p.read("output") }

// Log is Output for the standard error.
func (p *Process) Log() string { return p.read("log") }

// Megabytes returns the memory that the process shares with no other. It needs Linux, and fails the test if the process has ended.
func (p *Process) Megabytes() float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	p.must(err)
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes float64
	if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
		p.t.Fatalf("%v has ended:\n%s%s", p.Cmd, p.Output(), p.Log())
	}
	return kibibytes * 1024 / 1e6
}

func (p *Process) create(name string) *os.File {
	f, err := os.Create(filepath.Join(p.dir, name))
	p.must(err)
	p.t.Cleanup(func() { f.Close() })
	return f
}

func (p *Process) read(name string) string {
	b, err := os.ReadFile(filepath.Join(p.dir, name))
	p.must(err)
	return string(b[:bytes.LastIndexByte(b, '\n')+1])
}

func (p *Process) must(err error) {
	if err != nil {
		p.t.Fatalf("%v: %v", p.Cmd, err)
	}
}
