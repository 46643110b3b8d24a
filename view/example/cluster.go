package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// patience only ends a wait that would last for ever.
const patience = 90 * time.Second

// cluster starts the processes, and reads what they print.
type cluster struct {
	record
	dir       string
	key       []byte
	processes []*process
	lines     chan line
	running   sync.WaitGroup
}

type process struct {
	name  string
	port  int
	input io.Writer
	kill  func()

	view, members uint64 // the number and the size of its newest view
}

// line is a word and up to two numbers, or the unexpected end of a process.
type line struct {
	from *process
	word string
	x, y uint64
	err  error
}

// start runs this program again as a member, until ctx ends. Port 0 means any port.
func (c *cluster) start(ctx context.Context, name string, port int) error {
	c.processes = slices.DeleteFunc(c.processes, func(p *process) bool { return p.name == name })
	s := settings{Name: name, Port: port, Dir: filepath.Join(c.dir, name), Key: c.key}
	for _, p := range c.processes {
		s.Seeds = append(s.Seeds, fmt.Sprint(loopback, ":", p.port))
	}
	encoded, err := json.Marshal(s)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	p := &process{name: name}
	ctx, p.kill = context.WithCancel(ctx)
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), childVar+"="+string(encoded))
	cmd.Stderr = &log
	p.input, err = cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	c.processes = append(c.processes, p)
	send := func(l line) {
		select {
		case c.lines <- l:
		case <-ctx.Done():
		}
	}
	c.running.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			l := line{from: p}
			fmt.Sscan(lines.Text(), &l.word, &l.x, &l.y)
			send(l)
		}
		cmd.Wait()
		if ctx.Err() == nil {
			send(line{err: fmt.Errorf("%s has ended with %v:\n%s", name, cmd.ProcessState, &log)})
		}
	})
	return c.await(ctx, name+" to listen", func() bool { return p.port != 0 })
}

// awaitLeader waits until a process other than old has done the job for a second.
func (c *cluster) awaitLeader(ctx context.Context, old *process) (*process, error) {
	err := c.await(ctx, "a leader", func() bool {
		t := c.newest()
		return t.holder != old && t.last.Sub(t.first) >= time.Second
	})
	return c.newest().holder, err
}

// awaitAll waits until all processes have one view of all, and returns the leader.
func (c *cluster) awaitAll(ctx context.Context) (*process, error) {
	err := c.await(ctx, "a view of all", func() bool {
		return !slices.ContainsFunc(c.processes, func(p *process) bool { return p.members != replicas || p.view != c.processes[0].view })
	})
	if err == nil {
		c.say("all three are in view %d", c.processes[0].view)
	}
	return c.newest().holder, err
}

func (c *cluster) await(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for !done() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		case l := <-c.lines:
			switch {
			case l.err != nil:
				return l.err
			case l.word == "listens":
				l.from.port = int(l.x)
			case l.word == "sees":
				l.from.view, l.from.members = l.x, l.y
			case l.word == "works":
				c.add(l.from, l.x, time.UnixMicro(int64(l.y)))
			}
		}
	}
	return nil
}
