package reconcile

import (
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
)

// Gossip may miss any node. So the ping of a probe has a checksum of its sender's view, and the ack
// says how that differs from the target's. A node that keeps differing begins a comparison, called
// a repair:
//
//	prober ── ping, checksum ─────────► target
//	       ◄─ ack, difference if any ──
//
// A checksum is the XOR of the members' hashes. So a missed update gives the same difference in
// each probe, whatever else changes meanwhile, and updates that are still spreading do not.
//
// Only an ack begins a repair. Its sender is alive, lists this node, and was chosen by this node,
// so forged pings open no connection, and the repairs spread over the members as probes do.

// mismatch is what probes have shown since the last equal checksum.
type mismatch struct {
	since      time.Time     // the first difference, or the last repair
	difference uint32        // the latest one
	sameSince  time.Time     // since then all differences were the same
	wait       time.Duration // 0 before the first repair; each futile repair doubles it
}

const (
	// A repair follows if a difference stays the same for half a ProbeInterval. If it keeps changing,
	// as when many nodes have missed different updates, the wait is changingWait times as long.
	changingWait = 6

	// Some views never agree, as when only one node refuses a member. After repairBurst repairs that
	// have brought nothing, there is one for every roundsPerRepair regular rounds.
	repairBurst     = 5
	roundsPerRepair = 2

	// A difference is between 1 and maxDifference, so that it takes one byte in msgpack.
	maxDifference = 127
)

// Checksum returns the value for wire.Ping.Checksum. It is 0 if this node takes no part in repairs.
func (r *Reconciler) Checksum() uint32 {
	if r.p.PushPullInterval <= 0 || !r.p.Has(swim.MechChecksum) {
		return 0
	}
	return r.table.Checksum()
}

// Probed handles the checksum in a member's ping, and returns the value for wire.Ack.Difference.
func (r *Reconciler) Probed(now time.Time, theirs uint32) (difference uint32) {
	own := r.Checksum()
	if own == 0 || own == theirs {
		r.mismatch = mismatch{}
		return 0
	}
	difference = 1 + (own^theirs)%maxDifference
	r.mismatch.record(now, difference)
	return difference
}

func (m *mismatch) record(now time.Time, difference uint32) {
	if m.since.IsZero() {
		m.since = now
	}
	if difference != m.difference {
		m.difference, m.sameSince = difference, now
	}
}

// Differs handles the difference in an ack, and reports whether this node begins a repair now. first
// says that it has begun none since the last equal checksum.
func (r *Reconciler) Differs(now time.Time, difference uint32) (repair, first bool) {
	m := &r.mismatch
	m.record(now, difference)
	wait := max(m.wait, r.p.ProbeInterval/2)
	lasts := now.Sub(m.sameSince) >= wait || now.Sub(m.since)/changingWait >= wait
	if !lasts || r.Checksum() == 0 {
		return false, false
	}
	cost := roundsPerRepair * r.Interval()
	if !r.futileRepairs.Take(now, cost, (repairBurst-1)*cost) {
		return false, false
	}
	first = m.wait == 0
	m.since = now
	m.sameSince = now
	m.wait = min(2*wait, r.Interval())
	return true, first
}

// Learned says that a push/pull has brought an update. If a repair has just begun, it was not futile.
func (r *Reconciler) Learned(now time.Time) {
	m := &r.mismatch
	repairJustBegan := m.wait > 0 && now.Sub(m.since) <= 2*r.p.ProbeInterval
	if repairJustBegan {
		r.futileRepairs = rate.Limiter{}
		m.wait = min(m.wait, r.p.ProbeInterval)
	}
}
