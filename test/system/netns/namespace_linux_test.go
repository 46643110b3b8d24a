package netns

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// namespace is a network namespace. It has no name in the file system: it ends
// when it has been closed here and the last process in it is gone.
type namespace struct {
	file *os.File
}

// newNamespace makes an empty namespace.
func newNamespace() (*namespace, error) {
	type result struct {
		file *os.File
		err  error
	}
	made := make(chan result)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with the goroutine
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			made <- result{err: os.NewSyscallError("unshare", err)}
			return
		}
		f, err := os.Open("/proc/thread-self/ns/net")
		made <- result{f, err}
	}()
	r := <-made
	if r.err != nil {
		return nil, r.err
	}
	return &namespace{r.file}, nil
}

func (ns *namespace) close() { ns.file.Close() }

// do calls f on a thread in the namespace. Sockets and processes that f makes belong to the namespace.
func (ns *namespace) do(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // as above
		err := unix.Setns(int(ns.file.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// run runs a command in the namespace to its end. The command finds the files in more at
// /proc/self/fd/3 and onwards.
func (ns *namespace) run(line string, more ...*os.File) (out string, err error) {
	cmd := command(line)
	cmd.ExtraFiles = more
	return ns.finish(cmd)
}

// ip runs several commands of ip in one process. more is as for run.
func (ns *namespace) ip(lines []string, more ...*os.File) error {
	cmd := command("ip -batch -")
	cmd.Stdin, cmd.ExtraFiles = strings.NewReader(strings.Join(lines, "\n")+"\n"), more
	_, err := ns.finish(cmd)
	return err
}

// finish runs cmd in the namespace; its error includes what the command said.
func (ns *namespace) finish(cmd *exec.Cmd) (string, error) {
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := ns.start(cmd); err != nil {
		return "", err
	}
	if err := cmd.Wait(); err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(out.Bytes()))
	}
	return out.String(), nil
}

// maxForks is how many processes start at the same time. A fork holds one of GOMAXPROCS until the
// child has run, which takes long on a busy machine. TestMain sets GOMAXPROCS higher, so that
// the timers and the proxies of the tests do not wait for forks.
const maxForks = 3

var forks = make(chan struct{}, maxForks)

// start starts a process in the namespace.
func (ns *namespace) start(cmd *exec.Cmd) error {
	forks <- struct{}{}
	defer func() { <-forks }()
	if err := ns.do(cmd.Start); err != nil {
		return fmt.Errorf("%s: %w", cmd.Path, err)
	}
	return nil
}
