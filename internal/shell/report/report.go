// Package report turns what happens in a node into log lines, metrics and the warnings of its Status: the traces
// of the protocol, and the packets, records and streams that the node drops.
package report

import (
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/life"
)

// Settings are read at each use.
type Settings struct {
	Address          func() string // that this node advertises
	PushPullInterval func() time.Duration
	IsVersionError   func(error) bool // recognizes memberlist.VersionError
}

// Reporter has the log and the metrics of one node, and remembers what its Status warns of.
type Reporter struct {
	Log         *logs.Logger
	Meter       *meter.Meter
	Connections Connections
	Seeds       Seeds

	// LastFailed says that the member that went last has failed, and not left.
	LastFailed atomic.Bool

	settings Settings
	life     *life.Life
	created  time.Time
	problems []problem.Sign // at the last call of Problems

	joined    atomic.Bool
	joinError atomic.Pointer[error]  // see Status.JoinError
	refused   atomic.Pointer[string] // the member whose identity was refused last

	// In Unix nanoseconds.
	refusedAt atomic.Int64
	refutedAt atomic.Int64 // when this node last refuted an accusation
}

// New returns the Reporter of a node that starts now.
func New(settings Settings, log *logs.Logger, meter *meter.Meter, l *life.Life) *Reporter {
	return &Reporter{Log: log, Meter: meter, settings: settings, life: l, created: time.Now()}
}

// RecentlySuspected reports whether this node has lately refuted an accusation.
func (r *Reporter) RecentlySuspected() bool { return r.recently(&r.refutedAt, time.Now()) }

// RefusedIdentity returns the member whose identity was refused last, if that was lately.
func (r *Reporter) RefusedIdentity() (name string, ok bool) {
	if name := r.refused.Load(); name != nil && r.recently(&r.refusedAt, time.Now()) {
		return *name, true
	}
	return "", false
}

// JoinFailed keeps why this node is still alone.
func (r *Reporter) JoinFailed(err error) { r.joinError.Store(&err) }

// Joined forgets the error of JoinFailed.
func (r *Reporter) Joined() {
	r.joinError.Store(nil)
	r.joined.Store(true)
}

// HasJoined reports whether this node has ever had another member.
func (r *Reporter) HasJoined() bool { return r.joined.Load() }

// JoinError returns the error of JoinFailed, or nil.
func (r *Reporter) JoinError() error {
	if err := r.joinError.Load(); err != nil {
		return *err
	}
	return nil
}

// recently reports whether at, in Unix nanoseconds, is less than four push/pulls ago.
func (r *Reporter) recently(at *atomic.Int64, now time.Time) bool {
	return now.UnixNano()-at.Load() < int64(4*r.settings.PushPullInterval())
}

// wornAfter is half of the 2^32 messages that AES-GCM may encrypt under one key with random
// nonces (NIST SP 800-38D, section 8.3).
const wornAfter = 1 << 31

// Keys reports what each key has encrypted since the last call. It warns if the primary key wears out.
func (r *Reporter) Keys(ring *seal.Ring, members int, policy seal.Policy) {
	for i, key := range ring.Keys() {
		if n := key.TakeUnreported(); n > 0 {
			r.Meter.ReportSealed(key.ID, n)
		}
		// The total is an estimate: each member uses the key about as much as this node.
		if total := key.Usage().SealedOld * uint64(members); i == 0 && total > wornAfter && policy != seal.Required {
			r.Log.Write(logs.KeyWorn, total, seal.KeyID(key.ID))
		}
	}
}
