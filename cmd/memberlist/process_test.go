//go:build unix

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status"
)

// These tests build the command and run it as processes on loopback, because signals,
// exit statuses and the death of a process cannot be tested in another way.

var command string // built by TestMain

func TestMain(m *testing.M) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "memberlist")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		command = filepath.Join(dir, "bin", "memberlist") // the agents make dir/memberlist for their sockets
		if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", command, ".").CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "building the command: %v\n%s", err, out)
			return 1
		}
		os.Setenv("XDG_RUNTIME_DIR", dir)
		return m.Run()
	}())
}

// patience is the timeout for steps that take well under a second on an idle machine.
const patience = 15 * time.Second

// process is an agent that runs as a process.
type process struct {
	t      *testing.T
	name   string
	addr   string
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	stderr bytes.Buffer
	events chan status.Event // closed when the process closes its standard output
}

// launch starts an agent called name that prints JSON events.
func launch(t *testing.T, name string, args ...string) *process {
	t.Helper()
	p := &process{t: t, name: name, events: make(chan status.Event, 1024)}
	args = append([]string{"agent", "-name", name, "-profile", "local", "-json"}, args...)
	p.cmd = exec.Command(command, args...)
	p.cmd.Stderr = &p.stderr
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.stdin, err = p.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the process
		defer close(p.events)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			var e status.Event
			if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
				t.Errorf("%s printed %q: %v", name, lines.Text(), err)
				return
			}
			p.events <- e
		}
	}()
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		p.cmd.Wait()
		if t.Failed() {
			t.Logf("standard error of %s:\n%s", name, p.stderr.String())
		}
	})
	return p
}

// launchMember launches an agent on a free port and waits until it has started.
func launchMember(t *testing.T, name string, args ...string) *process {
	t.Helper()
	p := launch(t, name, append([]string{"-bind", "127.0.0.1:0"}, args...)...)
	p.addr = p.await(patience, "started", name).Addr
	return p
}

// await returns the next event of this kind about name.
func (p *process) await(patience time.Duration, kind, name string) status.Event {
	p.t.Helper()
	timeout := time.After(patience)
	for {
		select {
		case e, ok := <-p.events:
			if !ok {
				p.t.Fatalf("%s ended before it printed %q about %s", p.name, kind, name)
			}
			if e.Event == kind && e.Name == name {
				return e
			}
		case <-timeout:
			p.t.Fatalf("%s did not print %q about %s within %v", p.name, kind, name, patience)
		}
	}
}

func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.t.Fatalf("signal to %s: %v", p.name, err)
	}
}

// exit waits for the end of the process. It returns the exit status and the kinds of the
// events that await has not read.
func (p *process) exit() (status int, kinds []string) {
	p.t.Helper()
	timeout := time.After(patience)
	for {
		select {
		case e, ok := <-p.events:
			if ok {
				kinds = append(kinds, e.Event)
				continue
			}
		case <-timeout:
			p.t.Fatalf("%s did not exit within %v", p.name, patience)
		}
		p.cmd.Wait()
		return p.cmd.ProcessState.ExitCode(), kinds
	}
}

func TestAgentsTellACrashFromALeave(t *testing.T) {
	testkit.Slow(t)
	a := launchMember(t, "a")
	b := launchMember(t, "b", "-join", a.addr, "-tag", "role=db")
	c := launchMember(t, "c", "-join", a.addr)
	if e := a.await(patience, "joined", "b"); e.Tags["role"] != "db" || e.Addr != b.addr {
		t.Errorf("a was told %+v about b", e)
	}
	a.await(patience, "joined", "c")
	b.await(patience, "joined", "c")

	// test/measure/crash measures how long this takes.
	c.signal(syscall.SIGKILL)
	for _, p := range []*process{a, b} {
		if e := p.await(4*patience, "failed", "c"); e.Text == "" {
			t.Errorf("%s does not say why c failed", p.name)
		}
	}

	b.signal(syscall.SIGTERM)
	a.await(patience, "left", "b")
	if status, kinds := b.exit(); status != exitOK || strings.Join(kinds, " ") != "leaving left stopped" {
		t.Errorf("b exited with status %d after %q", status, kinds)
	}

	// a is the last member, so its Leave has no member to tell.
	a.signal(syscall.SIGINT)
	if status, kinds := a.exit(); status != exitOK || strings.Join(kinds, " ") != "leaving left stopped" {
		t.Errorf("a exited with status %d after %q", status, kinds)
	}
}

func TestAgentsWithKeyAndLabelTalk(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	oldKey, newKey := strings.Repeat("0a", 16), strings.Repeat("0b", 32)
	onlyOld := write("old", oldKey)
	both := write("both", newKey+"\n"+oldKey+"\n")

	a := launchMember(t, "a", "-label", "blue", "-key-file", both, "-stdin")
	b := launchMember(t, "b", "-label", "blue", "-key-file", both, "-join", a.addr, "-join-once")
	a.await(patience, "joined", "b")
	b.await(patience, "joined", "a")
	if _, err := io.WriteString(a.stdin, "event greet hello, b\n"); err != nil {
		t.Fatal(err)
	}
	if e := b.await(patience, "event", ""); e.Payload != "hello, b" {
		t.Errorf("b heard %q", e.Payload)
	}

	for name, args := range map[string][]string{
		"another label": {"-label", "green", "-key-file", both},
		"no key":        {"-label", "blue"},
		"only a key that a does not encrypt with": {"-label", "blue", "-key-file", onlyOld},
	} {
		x := launch(t, "x", append(args, "-bind", "127.0.0.1:0", "-join", a.addr, "-join-once")...)
		if status, _ := x.exit(); status != exitFailed || !strings.Contains(x.stderr.String(), "cannot join") {
			t.Errorf("%s: status %d, standard error %q", name, status, x.stderr.String())
		}
	}
}

func TestAgentKeepsTryingToJoin(t *testing.T) {
	testkit.Slow(t)
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t)))
	b := launchMember(t, "b", "-join", addr)
	a := launch(t, "a", "-bind", addr)
	a.await(patience, "joined", "b")
	b.await(patience, "joined", "a")
}

func TestAgentStopsWhileItIsJoining(t *testing.T) {
	// This socket accepts connections but never answers.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a := launchMember(t, "a", "-profile", "wan", "-join", silent.Addr().String())
	conn, err := silent.Accept() // from now on the join waits for an answer, up to 30 s
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	a.signal(syscall.SIGTERM)
	if status, _ := a.exit(); status != exitOK {
		t.Errorf("status %d", status)
	}
}

// A program that collects logs may end before the agent.
func TestAgentOutlivesTheReaderOfItsOutput(t *testing.T) {
	a := launchMember(t, "a")
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	b := exec.Command(command, "agent", "-name", "b", "-bind", "127.0.0.1:0", "-join", a.addr)
	b.Stdout, b.Stderr = in, in
	out.Close()
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	a.await(patience, "joined", "b")
	b.Process.Signal(syscall.SIGTERM)
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
}

func TestKilledDemoLeavesNoProcess(t *testing.T) {
	testkit.Heavy(t)
	// With -v the child inherits the pipe. So the pipe ends when both processes have ended.
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	demo := exec.Command(command, "demo", "-v", "-every", "0")
	demo.Stdout, demo.Stderr = in, in
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	joined := false
	for lines := bufio.NewScanner(out); !joined && lines.Scan(); {
		joined = strings.Contains(lines.Text(), "a child process on")
	}
	demo.Process.Kill()
	demo.Wait()
	out.SetReadDeadline(time.Now().Add(patience))
	if _, err := io.Copy(io.Discard, out); err != nil || !joined {
		t.Errorf("the child has joined: %v; waiting for its end: %v", joined, err)
	}
}
