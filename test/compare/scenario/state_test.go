package scenario

import (
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
)

const (
	mediumSize = 100_000
	largeSize  = 1 << 20 // above the size from which the library limits streams
)

// padding fills states and messages with bytes that compression cannot remove.
var padding = func() []byte {
	b := make([]byte, 2*largeSize)
	rand.Read(b)
	return b
}()

// sharedState is a Delegate that replicates a growing set of updates, and gets direct messages.
type sharedState struct {
	memberlist.TransmitLimitedQueue
	m     *member
	meta  atomic.Value // a string
	known sync.Map     // has an update as each key
}

type update [headerSize]byte

func (u update) Message() []byte                     { return u[:] }
func (update) Invalidates(memberlist.Broadcast) bool { return false }
func (update) Finished()                             {}

func newSharedState(m *member, retransmitMult int) *sharedState {
	s := &sharedState{m: m}
	s.RetransmitMult = retransmitMult
	s.NumNodes = func() int { return m.c.size }
	s.meta.Store("")
	return s
}

func (s *sharedState) NodeMeta(int) []byte { return []byte(s.meta.Load().(string)) }

func (s *sharedState) NotifyMsg(msg []byte) {
	if kind(msg[0]) == direct {
		work := 2 * time.Millisecond
		if len(msg) == largeSize {
			work = time.Second
		}
		s.m.receive(msg, work)
		return
	}
	if isNew := s.add(update(msg)); isNew {
		s.QueueBroadcast(update(msg))
	}
}

func (s *sharedState) add(u update) (isNew bool) {
	s.m.receive(u[:], 0)
	_, known := s.known.LoadOrStore(u, nil)
	return !known
}

// LocalState returns the updates, a zero byte, and padding.
func (s *sharedState) LocalState(bool) (state []byte) {
	for u := range s.known.Range {
		state = append(state, u.(update).Message()...)
	}
	return slices.Concat(state, []byte{0}, padding[:s.m.c.stateSize.Load()])
}

func (s *sharedState) MergeRemoteState(state []byte, _ bool) {
	for ; kind(state[0]) == updates; state = state[headerSize:] {
		s.add(update(state))
	}
}
