package serf

import (
	"log"
	"math/rand/v2"
	"sync"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/serf/internal/message"
	"github.com/swimguard/memberlist/serf/internal/snapshot"
)

// Snapshotter reads and writes a snapshot without a node. It exists because hashicorp/serf exports
// it. A node needs only Config.SnapshotPath.
type Snapshotter struct {
	file  *snapshot.File
	loops sync.WaitGroup

	mu     sync.Mutex // no other lock is taken while it is held
	clocks message.Times
}

// PreviousNode is a member in a snapshot. Addr is ip:port.
type PreviousNode struct {
	Name string
	Addr string
}

func (p PreviousNode) String() string { return p.Name + ": " + p.Addr }

// NewSnapshotter is for programs that keep a snapshot without a node; a node needs only
// Config.SnapshotPath. It opens or creates the file at path. Until shutdownCh is closed, it notes
// the time of clock and the events that are sent to the returned channel. It passes each event on
// to outCh if that has room. The file is compacted when it is longer than minCompactSize.
func NewSnapshotter(path string, minCompactSize int, rejoinAfterLeave bool, logger *log.Logger,
	clock *LamportClock, outCh chan<- Event, shutdownCh <-chan struct{}) (chan<- Event, *Snapshotter, error) {
	lines := logs.New(nil, logger, nil)
	lines.Layer = "serf"
	file, err := openFile(path, minCompactSize, rejoinAfterLeave, lines)
	if err != nil {
		return nil, nil, err
	}
	s := &Snapshotter{file: file, clocks: file.State().Clocks}
	in := make(chan Event, 2048)
	drained := make(chan struct{})
	s.loops.Go(func() {
		defer close(drained)
		s.recordLoop(in, outCh, shutdownCh)
	})
	s.loops.Go(func() {
		// Poll every flushInterval, because the program's clock does not signal its changes.
		keepFlushed(file, flushInterval, drained, lines, meter.New(nil), func() message.Times {
			return s.raise(message.Times{Member: uint64(max(1, clock.Time()) - 1)})
		})
	})
	return in, s, nil
}

// recordLoop records the events from in. When stop is closed, it records those that are already
// queued, and ends.
func (s *Snapshotter) recordLoop(in <-chan Event, out chan<- Event, stop <-chan struct{}) {
	for {
		select {
		case e := <-in:
			s.record(e, out)
		case <-stop:
			for range len(in) {
				s.record(<-in, out)
			}
			return
		}
	}
}

func (s *Snapshotter) record(e Event, out chan<- Event) {
	switch e := e.(type) {
	case MemberEvent:
		for _, m := range e.Members {
			recordMember(s.file, e.Type, m.Name, m.Address())
		}
	case UserEvent:
		s.raise(message.Times{Event: uint64(e.LTime)})
	case *Query:
		s.raise(message.Times{Query: uint64(e.LTime)})
	}
	select {
	case out <- e:
	default:
	}
}

// raise advances each clock to at least its value in to, and returns all three.
func (s *Snapshotter) raise(to message.Times) message.Times {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.clocks
	c.Member = max(c.Member, to.Member)
	c.Event = max(c.Event, to.Event)
	c.Query = max(c.Query, to.Query)
	return *c
}

// LastClock returns the last time of joins and leaves.
func (s *Snapshotter) LastClock() LamportTime { return LamportTime(s.raise(message.Times{}).Member) }

// LastEventClock returns the last time of user events.
func (s *Snapshotter) LastEventClock() LamportTime {
	return LamportTime(s.raise(message.Times{}).Event)
}

// LastQueryClock returns the last time of queries.
func (s *Snapshotter) LastQueryClock() LamportTime {
	return LamportTime(s.raise(message.Times{}).Query)
}

// AliveNodes returns the living members in random order.
func (s *Snapshotter) AliveNodes() []*PreviousNode {
	nodes := []*PreviousNode{}
	for name, addr := range s.file.State().Alive {
		nodes = append(nodes, &PreviousNode{name, addr})
	}
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// Leave notes that the node leaves. Without rejoinAfterLeave, the members are forgotten.
func (s *Snapshotter) Leave() { s.file.Leave() }

// Wait returns when shutdownCh is closed and the file is complete.
func (s *Snapshotter) Wait() { s.loops.Wait() }
