package core

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// What exceeds these bounds, because the disk or the log does not answer, is dropped.
const (
	maxOutbox = 4 * state.MaxMembers
	maxEvents = 256
)

// Time is a reading of both clocks.
type Time struct {
	Mono time.Duration // since New
	Wall time.Duration // since 1970
}

// Outgoing is a message to send. It may be to this member itself.
type Outgoing struct {
	To      string
	Message *wire.Message
}

// node is what all parts share: who this member is, what it remembers, the time, and the way out.
type node struct {
	self   state.Member
	rand   *rand.Rand
	peers  []string // sorted: the members of memberlist that have a channel, with this one
	roster *roster  // nil without Config.Roster
	floor  uint64   // this member wants higher tokens, also in later epochs

	epoch           uint64
	summary         state.Summary // the newest of this epoch
	offset          uint64        // the newest State.Offset of this epoch
	foundedManually bool          // this member has founded the epoch at the program's request
	crashes         crashes
	dirty           bool          // the file is out of date
	writeErr        error         // of the last write
	writeTook       time.Duration // the last write, up to maxWriteAllowance. Raft's timeouts grow with it, because each vote waits for two writes

	now, wall time.Duration
	wake      time.Duration // when Run is due next

	outbox  []Outgoing
	events  []Event
	dropped int
}

// due reports whether t has come. If not, Run is due then.
func (n *node) due(t time.Duration) bool {
	if t > n.now {
		n.wake = min(n.wake, t)
	}
	return t <= n.now
}

// every reports whether *t has come, and then moves it one period ahead.
func (n *node) every(t *time.Duration, period time.Duration) bool {
	come := n.due(*t)
	if come {
		*t = n.now + period
		n.due(*t)
	}
	return come
}

func (n *node) inSight(name string) bool {
	_, found := slices.BinarySearch(n.peers, name)
	return found
}

func (n *node) send(to string, m *wire.Message) {
	m.Epoch, m.From = n.epoch, n.self.Name
	n.forward(to, m)
}

func (n *node) forward(to string, m *wire.Message) {
	if len(n.outbox) < maxOutbox {
		n.outbox = append(n.outbox, Outgoing{to, m})
	} else {
		n.dropped++
	}
}

func (n *node) emit(event Event) {
	if len(n.events) < maxEvents {
		n.events = append(n.events, event)
	}
}

// remember keeps an outline of this epoch, if it is the newest.
func (n *node) remember(o *state.Summary) {
	if old := &n.summary; o.Rev > old.Rev {
		needsWrite := o.Size != old.Size || o.Settings != old.Settings || !slices.Equal(o.VoterSet, old.VoterSet)
		n.dirty = n.dirty || needsWrite
		*old = *o
	}
}
