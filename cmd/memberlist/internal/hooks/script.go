package hooks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// run runs a script, and returns the end of its standard output and error. Nothing of the event becomes
// a part of the command line. A script that ends in time may leave processes behind, as under Serf.
func (r *Runner) run(command []string, e *Event, s Settings) (output []byte, err error) {
	ctx, cancel := context.WithTimeout(r.ctx, s.Timeout)
	defer cancel()
	var out tail
	var terminated time.Time
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(e.environment(), s.Env...), bytes.NewReader(e.input()), &out, &out
	cmd.SysProcAttr, cmd.WaitDelay = ownGroup(), r.grace
	cmd.Cancel = func() error {
		terminated = time.Now()
		return terminateGroup(cmd.Process)
	}
	began := time.Now()
	switch err = cmd.Run(); {
	case !terminated.IsZero():
		killGroup(cmd.Process, terminated.Add(r.grace))
		err = fmt.Errorf("stopped after %s: %v", human.Duration(terminated.Sub(began)), cmd.ProcessState)
	case errors.Is(err, exec.ErrWaitDelay): // a process in the background has kept the output open
		err = nil
	}
	return out, err
}

const maxOutput = 8 << 10

// tail keeps the last maxOutput bytes that were written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	all := append(*t, p...)
	*t = append(all[:0], all[max(0, len(all)-maxOutput):]...)
	return len(p), nil
}
