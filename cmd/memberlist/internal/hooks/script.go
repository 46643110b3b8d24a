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

// run runs a script, and returns the end of its standard output and error. Nothing of the event becomes
// a part of the command line. The call ends with the script, and the processes that it leaves behind live on.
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
	} else { // as under Serf, the script outlives the agent, which it may be restarting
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
	if timeout > 0 { // a slow start takes nothing from the script's time
		defer time.AfterFunc(timeout, cancel).Stop()
	}
	ended := make(chan error, 1)
	go func() { ended <- children.wait(cmd) }() // ends with the script
	select {
	case err = <-ended:
	case <-abandon:
		return collect(), errAbandoned
	}
	if !terminated.IsZero() {
		killGroup(cmd.Process, terminated.Add(r.grace))
		err = fmt.Errorf("stopped after %s: %v", human.Duration(terminated.Sub(began)), cmd.ProcessState)
	}
	return collect(), err
}

// linger is how long the output of a script may lag behind its end, such as through a tee in the background.
const linger = 100 * time.Millisecond

// startWithPipes starts cmd. At the end of the call, collect must be called, and returns the output.
// The pipes are our own, because package exec waits for every process that has inherited one of its pipes.
func startWithPipes(cmd *exec.Cmd, input []byte) (collect func() []byte, err error) {
	stdin, feed, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	go func() { // ends when the pipe has taken the input, or has no reader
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
	go func() { // ends with the last writer, or by release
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
