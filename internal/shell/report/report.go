// Package report turns a node's protocol traces, and the packets, records and streams that it
// drops, into log lines, metrics and the warnings in Status.
//
// A step is one input to the protocol under the lock of package driver, together with the effects
// that follow from it.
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

// Settings are functions that read the current configuration. The Reporter calls them at each use.
type Settings struct {
	Address          func() string // returns this node's advertised address
	PushPullInterval func() time.Duration
	IsVersionError   func(error) bool // recognizes memberlist.VersionError
}

// Reporter holds the logger and the metrics of one node, and the state behind the warnings in
// Status.
type Reporter struct {
	Log         *logs.Logger
	Meter       *meter.Meter
	Connections Connections
	Seeds       Seeds

	// LastFailed is true if the member that was removed last has failed, and false if it has left.
	LastFailed atomic.Bool

	settings Settings
	life     *life.Life
	created  time.Time
	problems []problem.Sign // the problems at the last call of Problems

	joined    atomic.Bool
	joinError atomic.Pointer[error]  // the value of Status.JoinError
	refused   atomic.Pointer[string] // the member whose identity was refused last

	// Times in Unix nanoseconds.
	refusedAt atomic.Int64
	refutedAt atomic.Int64 // when this node last refuted a suspect or dead message
}

// New returns the Reporter of a node that starts now.
func New(settings Settings, log *logs.Logger, meter *meter.Meter, l *life.Life) *Reporter {
	return &Reporter{Log: log, Meter: meter, settings: settings, life: l, created: time.Now()}
}

// RecentlySuspected reports whether this node has refuted a suspect or dead message within the last
// four push/pull intervals.
func (r *Reporter) RecentlySuspected() bool { return r.recently(&r.refutedAt, time.Now()) }

// RefusedIdentity returns the member whose identity was refused last, if that happened within the
// last four push/pull intervals.
func (r *Reporter) RefusedIdentity() (name string, ok bool) {
	if name := r.refused.Load(); name != nil && r.recently(&r.refusedAt, time.Now()) {
		return *name, true
	}
	return "", false
}

// JoinFailed stores the reason why this node is still alone.
func (r *Reporter) JoinFailed(err error) { r.joinError.Store(&err) }

// Joined records that this node has another member, and clears the error that JoinFailed stored.
func (r *Reporter) Joined() {
	r.joinError.Store(nil)
	r.joined.Store(true)
}

// HasJoined reports whether this node has ever had another member.
func (r *Reporter) HasJoined() bool { return r.joined.Load() }

// JoinError returns the error that JoinFailed stored, or nil.
func (r *Reporter) JoinError() error {
	if err := r.joinError.Load(); err != nil {
		return *err
	}
	return nil
}

// recently reports whether at, in Unix nanoseconds, is less than four push/pull intervals ago.
func (r *Reporter) recently(at *atomic.Int64, now time.Time) bool {
	return now.UnixNano()-at.Load() < int64(4*r.settings.PushPullInterval())
}

// wornAfter is half of the 2^32 messages that AES-GCM may encrypt under one key with random
// nonces (NIST SP 800-38D, section 8.3).
const wornAfter = 1 << 31

// Keys reports how many messages each key has encrypted since the last call. It logs a warning if
// the cluster has encrypted more than wornAfter messages with the primary key.
func (r *Reporter) Keys(ring *seal.Ring, members int, policy seal.Policy) {
	for i, key := range ring.Keys() {
		if n := key.TakeUnreported(); n > 0 {
			r.Meter.ReportSealed(key.ID, n)
		}
		// Estimate the cluster's total for encryption versions 0 and 1, assuming that each member
		// uses the key as much as this node.
		if total := key.Usage().SealedOld * uint64(members); i == 0 && total > wornAfter && policy != seal.Required {
			r.Log.Write(logs.KeyWorn, total, seal.KeyID(key.ID))
		}
	}
}
