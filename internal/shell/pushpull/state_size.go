package pushpull

import (
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wire"
)

const (
	// warnUserState is the size from which a node warns about its own state: 80 % of the limit.
	warnUserState = wire.MaxUserState / 5 * 4

	// measureInterval is the least time between a call of LocalState and one that only measures the
	// state.
	measureInterval = time.Minute
)

// reportStateSize logs a state that is near or above the limit. The problem of one that is above
// lasts until the state is smaller.
func (e *Exchanger) reportStateSize(size int) {
	e.measured.record(time.Now())
	log := e.report.Log
	if size > wire.MaxUserState {
		log.Write(logs.StateTooLarge, size, wire.MaxUserState)
		return
	}
	log.Problems().Clear(logs.StateTooLarge.Message)
	if size >= warnUserState {
		log.Write(logs.StateNearLimit, size, wire.MaxUserState)
	}
}

// measureState calls LocalState if the state may have grown. While digests are equal no push/pull
// does that, so only the next join would show that the state is too large.
func (e *Exchanger) measureState(digest []byte) {
	if digest != nil && e.measured.isDue(time.Now(), digest) {
		e.localState(false)
	}
}

// measurement remembers when the size of the user state was last seen.
type measurement struct {
	mu     sync.Mutex // leaf lock
	at     time.Time
	digest string // of the state that measureState has last measured
}

func (m *measurement) record(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = now
}

// isDue reports whether to measure the state with this digest now, and then counts it as measured.
func (m *measurement) isDue(now time.Time, digest []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if string(digest) == m.digest || now.Sub(m.at) < measureInterval {
		return false
	}
	m.digest = string(digest)
	return true
}
