package agent

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	spoolMax   = 4 << 20     // bytes that may wait; further lines are dropped and counted
	spoolGrace = time.Second // how long waiting lines may delay the end of the process
)

// spool is a writer that never waits. It ignores errors, because a member must go on when its output is closed.
type spool struct {
	wake, closed, done chan struct{}

	mu      sync.Mutex
	waiting []byte
	dropped int
}

// newSpool calls lost with the number of dropped writes as soon as w takes bytes again.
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

// writeLoop ends after close, unless w blocks for ever.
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
		for line := range bytes.Lines(lines) { // one by one, because both outputs may share a pipe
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
