package hooks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

var errAbandoned = errors.New("the agent stops, and the script goes on without it")

// run runs a script, and returns the last maxOutput bytes of its standard output and error. No part
// of the event goes into the command line. run returns when the script exits, and leaves its
// background processes running.
func (r *Runner) run(handler Handler, event *Event, settings Settings) (output []byte, err error) {
	ctx, timeout := r.ctx, settings.Timeout
	if handler.ofSerf {
		timeout = settings.SerfTimeout
	}
	var abandon <-chan struct{}
	var cancel context.CancelFunc
	if timeout > 0 {
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
	} else { // as under Serf, the script outlives the agent, because it may be restarting the agent
		ctx = context.Background()
		abandon = r.ctx.Done()
	}
	var terminated time.Time
	cmd := exec.CommandContext(ctx, handler.command[0], handler.command[1:]...)
	cmd.Env = append(event.environment(), settings.Env...)
	cmd.SysProcAttr = ownGroup()
	cmd.WaitDelay = r.grace
	adaptToCmd(cmd, handler)
	cmd.Cancel = func() error {
		terminated = time.Now()
		return terminateGroup(cmd.Process)
	}
	began := time.Now()
	collect, err := startWithPipes(cmd, event.input(handler.ofSerf))
	if err != nil {
		return nil, err
	}
	if timeout > 0 { // the timeout begins now, so a slow start does not shorten it
		defer time.AfterFunc(timeout, cancel).Stop()
		defer context.AfterFunc(r.overdue, func() { killGroup(r.overdue, cmd.Process) })()
	}
	ended := make(chan error, 1)
	go func() { ended <- children.wait(cmd) }() // ends with the script
	select {
	case err = <-ended:
	case <-abandon:
		return collect(), errAbandoned
	}
	if !terminated.IsZero() {
		// A zombie stays in the group even after SIGKILL, so r.overdue must end this wait too.
		grace, stop := context.WithDeadline(r.overdue, terminated.Add(r.grace))
		defer stop()
		killGroup(grace, cmd.Process)
		err = fmt.Errorf("stopped after %s: %v", human.Duration(terminated.Sub(began)), cmd.ProcessState)
	}
	return collect(), err
}

// linger is how long to wait for more output after a script has exited, for example from a tee in
// the background.
const linger = 100 * time.Millisecond

// startWithPipes starts cmd with input on its standard input. When the script has ended, the caller
// must call collect, which returns the output. The pipes of package exec are not used, because Wait
// would block until every process that inherited them has ended.
func startWithPipes(cmd *exec.Cmd, input []byte) (collect func() []byte, err error) {
	stdin, feed, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	go func() { // ends when the input is written, or the pipe has no reader
		feed.Write(input)
		feed.Close()
	}()
	output, stdout, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdout.Close()
	cmd.Stdin = stdin
	cmd.Stdout = stdout
	cmd.Stderr = stdout
	if err := children.start(cmd); err != nil {
		output.Close()
		return nil, err
	}
	out := new(tail)
	copied := make(chan struct{})
	go func() { // ends when the last writer closes the pipe, or release stops it
		io.Copy(out, output)
		close(copied)
	}()
	return func() []byte {
		select {
		case <-copied:
			output.Close()
		case <-time.After(linger):
			release(output, copied, out)
		}
		return out.bytes()
	}, nil
}

const maxOutput = 8 << 10

// tail keeps the last maxOutput bytes that were written to it.
type tail struct {
	mu   sync.Mutex
	kept []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := append(t.kept, p...)
	t.kept = append(all[:0], all[max(0, len(all)-maxOutput):]...)
	return len(p), nil
}

func (t *tail) bytes() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.kept)
}
