package netns

import (
	"cmp"
	"encoding/json"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Requests to the store that are no part of the history.
const (
	opReads   viewOpKind = "reads"   // raises the fence of Key to Token, and returns the counter
	opDrained viewOpKind = "drained" // a job has finished its batch within the lease
	opStatus  viewOpKind = "status"  // View says what the group lacks; it is empty if the group is whole
)

// fencedStore has a counter for each key, and refuses a token below the highest that it has seen for that
// key. It also records the history. Its socket is a file, so a member that is cut off still reaches it.
type fencedStore struct {
	socket string

	mu       sync.Mutex
	fence    map[string]uint64
	written  map[string]viewOp // the last addition, by key
	status   map[string]viewOp // the last one, by process
	ops      []viewOp
	lastHold map[tenure]viewOp
	counts   storeCounts
}

type storeCounts struct{ holds, additions, refusals, handovers, drains int }

// tenure is the use of one token for one key. The history has only its first and its last opHolds, because
// an operation that contradicts one between them also contradicts these two.
type tenure struct {
	process, key string
	token        uint64
}

func monotonic() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic(err)
	}
	return now.Nano()
}

func newFencedStore(t *testing.T) *fencedStore {
	s := &fencedStore{
		socket: filepath.Join(t.TempDir(), "s"), fence: map[string]uint64{},
		written: map[string]viewOp{}, status: map[string]viewOp{}, lastHold: map[tenure]viewOp{},
	}
	listener, err := net.Listen("unix", s.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return s
}

// serve ends with the member's process. Only opReads gets an answer.
func (s *fencedStore) serve(conn net.Conn) {
	defer conn.Close()
	for in, out := json.NewDecoder(conn), json.NewEncoder(conn); ; {
		var op viewOp
		if in.Decode(&op) != nil {
			return
		}
		if counter := s.handle(op); op.Kind == opReads {
			out.Encode(counter)
		}
	}
}

func (s *fencedStore) handle(op viewOp) (counter int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch op.Kind {
	case opStatus:
		s.status[op.Process] = op
	case opDrained:
		s.counts.drains++
	case opSees:
		s.ops = append(s.ops, op)
	case opHolds:
		s.counts.holds++
		of := tenure{op.Process, op.Key, op.Token}
		if _, known := s.lastHold[of]; !known {
			s.ops = append(s.ops, op)
		}
		if op.Call >= s.lastHold[of].Call {
			s.lastHold[of] = op
		}
	case opReads:
		s.fence[op.Key] = max(s.fence[op.Key], op.Token)
	case opAdds:
		if op.Token < s.fence[op.Key] {
			s.counts.refusals++
			break
		}
		s.counts.additions++
		if last, ok := s.written[op.Key]; ok && last.Process != op.Process {
			s.counts.handovers++
		}
		op.Return = monotonic()
		s.written[op.Key], s.ops = op, append(s.ops, op)
	}
	return s.written[op.Key].Value
}

func (s *fencedStore) lastAddition(key string) viewOp {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written[key]
}

func (s *fencedStore) lastStatus(process string) viewOp {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status[process]
}

func (s *fencedStore) history() ([]viewOp, storeCounts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ops := slices.Clone(s.ops)
	for _, op := range s.lastHold {
		ops = append(ops, op)
	}
	slices.SortFunc(ops, func(a, b viewOp) int { return cmp.Compare(a.Return, b.Return) })
	return ops, s.counts
}
