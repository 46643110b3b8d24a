package reconcile

import (
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// The manual describes this under "Missed user state" in docs/protocol.md.

// A node that has missed gossip lacks changes of the user state too. That state has no checksum, so
// the node acts on signs, and exchanges states once with a member that answers its probe:
//
//	sign                                       member
//	nothing has arrived for a while            any
//	several members have returned from dead    one of those
//
// Members that have returned were behind a partition, or have restarted. Seeds that restart
// together get an empty state from each other, so they need the exchange as well.
//
// New members are no sign. A cluster that starts would exchange states while its gossip is busy,
// and Serf reports a leave as a failure if its state overtakes the gossip.
//
// Each member is probed once per interval, so none gets many of these exchanges at once. They do
// not replace regular ones, because a sign may come before its fault has ended.

const (
	// Returns are a sign if at least fewestReturned members were dead at the same time. A single
	// member gets the state when it joins or is found.
	fewestReturned = 2

	// If one in returnedShare members has returned, each node waits for an ack from one of them,
	// for up to manyIntervals ProbeIntervals. Otherwise all nodes would turn to a few members, so a
	// node acts only on an ack within fewIntervals of that member's return.
	returnedShare = 3
	manyIntervals = 30
	fewIntervals  = 3

	// In a large cluster, manyReturned take the place of that share, because package heal remembers
	// only a few hundred dead members.
	manyReturned = 100

	// After earlyBurst exchanges, only one is allowed per roundsPerEarly regular push/pulls. That
	// bounds the cost of a flapping member, of packet loss and of forged signs.
	earlyBurst     = 2
	roundsPerEarly = 8
)

// EarlyState decides when a node exchanges its user state ahead of the next regular push/pull.
type EarlyState struct {
	p     *swim.Params
	table *table.Table // only read

	hasState bool
	signs    signs
	limit    rate.Limiter
}

// signs is the evidence of missed gossip that no exchange has answered yet.
type signs struct {
	silent bool

	returned    map[string]bool // by name
	firstReturn time.Time
}

// HasState records that the program has a user state. Until then, Due is never true.
func (e *EarlyState) HasState() { e.hasState = true }

// Tick is called in each ProbeInterval, with the time since the last message arrived.
func (e *EarlyState) Tick(now time.Time, silence time.Duration) {
	// Each probe brings an ack or a nack. The ProbeTimeout allows for a timer that fires late.
	if silence > e.p.ProbeInterval+e.p.ProbeTimeout && e.table.Live() > 1 {
		e.signs.silent = true
	}
	if now.Sub(e.signs.firstReturn) > manyIntervals*e.p.ProbeInterval {
		e.signs.returned = nil
	}
}

// Returned records that a member which this node had declared dead is alive again. diedAt is
// zero if that was long ago.
func (e *EarlyState) Returned(now time.Time, name string, diedAt time.Time) {
	if !e.enabled() {
		return
	}
	s := &e.signs
	oneByOne := diedAt.After(s.firstReturn) // as in a rolling restart without leave messages
	if s.returned == nil || oneByOne {
		s.returned = map[string]bool{}
		s.firstReturn = now
	}
	s.returned[name] = true
}

// Dismiss forgets all signs.
func (e *EarlyState) Dismiss() { e.signs = signs{} }

// Due reports whether to exchange user states now with m, which has just answered a probe. regular
// is the time between two regular push/pulls. Signs that the rate limit refuses are forgotten,
// because a regular push/pull will probably come before the limit allows another exchange.
func (e *EarlyState) Due(now time.Time, m *table.Member, regular time.Duration) bool {
	hasSign := e.signs.silent || e.returnedWithOthers(now, m)
	if !hasSign || !e.enabled() {
		return false
	}
	e.Dismiss()
	cost := roundsPerEarly * regular
	return e.limit.Take(now, cost, (earlyBurst-1)*cost)
}

// returnedWithOthers reports whether m is one of several members that have just returned.
func (e *EarlyState) returnedWithOthers(now time.Time, m *table.Member) bool {
	n := len(e.signs.returned)
	if n < fewestReturned || !e.signs.returned[m.Name()] {
		return false
	}
	many := n*returnedShare >= e.table.Live() || n >= manyReturned
	return many || e.table.StateAge(now, m) <= fewIntervals*e.p.ProbeInterval
}

// enabled is false for package serf, which has UserStateSyncDue instead.
func (e *EarlyState) enabled() bool {
	return e.hasState && !e.p.StateRepairs && e.p.PushPullInterval > 0 && e.p.Has(swim.MechEarlyState)
}
