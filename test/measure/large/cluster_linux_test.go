package large

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const seeds = 3

// member is one process. The lock of its cluster guards the fields behind process.
type member struct {
	name    string
	joined  chan struct{} // closed when address is set
	process *os.Process

	address   string
	converged time.Time
	collected time.Time
	stopped   bool                 // by the test
	gone      map[string]time.Time // the members that it has removed, and when
}

type cluster struct {
	t       *testing.T
	program string
	flags   []string // for each member
	size    int
	before  usage // the start

	mu             sync.Mutex
	members        []*member
	named          map[string]*member
	falsePositives []string
	log            bytes.Buffer // in memory, because writers of one file block each other
}

// startCluster returns when the last member has joined.
func startCluster(t *testing.T, program string, size int, startPause time.Duration, flags ...string) *cluster {
	c := &cluster{t: t, program: program, flags: flags, size: size, before: readUsage(t), named: map[string]*member{}}
	var readers sync.WaitGroup
	t.Cleanup(func() {
		c.killAll()
		readers.Wait()
		c.saveLog()
	})
	var addresses []string
	for i := range seeds {
		m, err := c.start(i, addresses, &readers)
		if err != nil {
			t.Fatal(err)
		}
		addresses = append(addresses, m.address)
	}
	var starts sync.WaitGroup
	pace, joining := time.Tick(startPause), make(chan struct{}, cmp.Or(int(*maxJoining), size))
	for i := seeds; i < size && !t.Failed(); i++ {
		<-pace
		joining <- struct{}{}
		starts.Go(func() {
			defer func() { <-joining }()
			if _, err := c.start(i, []string{addresses[i%seeds], addresses[(i+1)%seeds]}, &readers); err != nil {
				t.Error(err)
			}
		})
	}
	starts.Wait()
	if t.Failed() {
		t.Fatalf("the start has failed, with %d false positives", len(c.takeFalsePositives()))
	}
	t.Logf("%s all have joined", time.Now().Format(time.TimeOnly))
	return c
}

// start returns when the member has joined.
func (c *cluster) start(i int, join []string, readers *sync.WaitGroup) (*member, error) {
	m := &member{name: fmt.Sprintf("node-%04d", i), joined: make(chan struct{}), gone: map[string]time.Time{}}
	host := fmt.Sprintf("127.1.%d.%d", i/250, 1+i%250)
	args := []string{"-name", m.name, "-bind", host, "-size", strconv.Itoa(c.size), "-log=" + strconv.FormatBool(*logs != "")}
	args = append(args, c.flags...)
	cmd := exec.Command(c.program, append(args, join...)...)
	cmd.Env = []string{} // no GOGC and no other setting of the caller
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Pdeathsig: syscall.SIGKILL, // a test that times out runs no Cleanup
		Setpgid:   true,
		Pgid:      c.group(),
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	m.process = cmd.Process
	c.mu.Lock()
	c.members = append(c.members, m)
	c.named[m.name] = m
	c.mu.Unlock()
	readers.Go(func() {
		c.read(m, output)
		err := cmd.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		if !m.stopped {
			c.t.Errorf("%s has ended by itself: %v; the flag -logs keeps its output", m.name, err)
		}
	})
	select {
	case <-m.joined:
		return m, nil
	case <-time.After(*patience):
		return nil, fmt.Errorf("%s has not joined after %v", m.name, *patience)
	}
}

func (c *cluster) read(m *member, output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		c.handleLine(m, lines.Text())
	}
}

func (c *cluster) handleLine(m *member, line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if *logs != "" {
		fmt.Fprintln(&c.log, m.name, line)
	}
	stamp, rest, _ := strings.Cut(line, " ")
	nanos, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil || m.stopped {
		return
	}
	at := time.Unix(0, nanos)
	switch event, subject, _ := strings.Cut(rest, " "); event {
	case "joined":
		m.address = subject
		close(m.joined)
	case "converged":
		m.converged = at
	case "collected":
		m.collected = at
	case "back":
		delete(m.gone, subject)
	case "gone":
		m.gone[subject] = at
		if other := c.named[subject]; other != nil && !other.stopped {
			c.falsePositives = append(c.falsePositives, fmt.Sprintf("%s has removed %s at %s", m.name, subject, at.Format(time.TimeOnly)))
		}
	}
}

func (c *cluster) saveLog() {
	if *logs == "" {
		return
	}
	name := strings.ReplaceAll(c.t.Name(), "/", "-") + ".log"
	if err := os.WriteFile(filepath.Join(*logs, name), c.log.Bytes(), 0o644); err != nil {
		c.t.Error(err)
	}
}

// signal sends a signal to members, which from then on count as stopped.
func (c *cluster) signal(victims []*member, sig syscall.Signal) {
	c.markStopped(victims)
	for _, m := range victims {
		if err := m.process.Signal(sig); err != nil {
			c.t.Errorf("%s: %v", m.name, err)
		}
	}
}

func (c *cluster) markStopped(victims []*member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range victims {
		m.stopped = true
	}
}

// group returns the process group of all members, or 0 before the first one has started.
func (c *cluster) group() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.members) == 0 {
		return 0
	}
	return c.members[0].process.Pid
}

// killAll takes one signal, because survivors that react to each kill would keep the test from running.
func (c *cluster) killAll() {
	c.markStopped(c.members)
	if c.group() != 0 {
		syscall.Kill(-c.group(), syscall.SIGKILL) // fails only if all have ended
	}
}

// running returns the members that the test has not stopped.
func (c *cluster) running() (all []*member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.members {
		if !m.stopped {
			all = append(all, m)
		}
	}
	return all
}

// await waits until when returns a time for each running member, and returns the latest one. missing is the number of
// members without a time after timeout.
func (c *cluster) await(timeout time.Duration, when func(*member) time.Time) (latest time.Time, missing int) {
	deadline := time.Now().Add(timeout)
	waiting := c.running()
	for {
		var still []*member
		c.mu.Lock()
		for _, m := range waiting {
			at := when(m)
			if at.IsZero() {
				still = append(still, m)
			} else if at.After(latest) {
				latest = at
			}
		}
		c.mu.Unlock()
		waiting = still
		if len(waiting) == 0 || time.Now().After(deadline) {
			return latest, len(waiting)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// removedAll returns when m removed the last of the victims, or zero if it still lists one.
func (m *member) removedAll(victims []*member) (latest time.Time) {
	for _, v := range victims {
		at, gone := m.gone[v.name]
		if !gone {
			return time.Time{}
		}
		if at.After(latest) {
			latest = at
		}
	}
	return latest
}

// listsOf returns how many running members list one of the victims.
func (c *cluster) listsOf(victims []*member) int {
	_, missing := c.await(0, func(m *member) time.Time { return m.removedAll(victims) })
	return missing
}
