package agent

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	spoolMax   = 4 << 20     // bytes that may be buffered; further lines are dropped
	spoolGrace = time.Second // how long buffered lines may delay the process's exit
)

// spool is a buffered writer that never blocks, so that a slow reader of the agent's output cannot
// delay the member. It ignores errors, because the member must keep running when its output is
// closed.
type spool struct {
	wake, closed, done chan struct{}

	mu      sync.Mutex
	waiting []byte
	dropped int
}

// newSpool returns a spool that writes to w. After it has dropped lines, it calls lost with their
// number as soon as w accepts bytes again.
func newSpool(w io.Writer, lost func(lines int)) *spool {
	s := &spool{wake: make(chan struct{}, 1), closed: make(chan struct{}), done: make(chan struct{})}
	go s.writeLoop(w, lost)
	return s
}

func (s *spool) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) < spoolMax {
		s.waiting = append(s.waiting, line...)
	} else {
		s.dropped++
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return len(line), nil
}

// writeLoop copies the buffered lines to w. It ends after close, unless w blocks for ever.
func (s *spool) writeLoop(w io.Writer, lost func(int)) {
	defer close(s.done)
	for last := false; !last; {
		select {
		case <-s.wake:
		case <-s.closed:
			last = true
		}
		s.mu.Lock()
		lines, dropped := s.waiting, s.dropped
		s.waiting, s.dropped = nil, 0
		s.mu.Unlock()
		if dropped > 0 {
			lost(dropped)
		}
		// Write whole lines one by one, because standard output and standard error may share a
		// pipe.
		for line := range bytes.Lines(lines) {
			w.Write(line)
		}
	}
}

func (s *spool) close() {
	close(s.closed)
	select {
	case <-s.done:
	case <-time.After(spoolGrace):
	}
}
