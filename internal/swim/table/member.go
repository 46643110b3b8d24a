package table

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Member is what a node knows about one member, or about itself. X is what the user of the table keeps in it.
type Member[X comparable] struct {
	node        *swim.Record // only Set replaces it, so counts, zones and sketch cannot fall behind
	incarnation uint32
	rank        uint32        // ShortRank of its name
	since       time.Duration // from the epoch to the last change of its state
	RTT         RoundTrip
	Local       X
}

// Record returns the present record. It is replaced with every change, and never modified.
func (m *Member[X]) Record() *swim.Record { return m.node }

func (m *Member[X]) Name() string            { return m.node.Name }
func (m *Member[X]) State() swim.State       { return m.node.State }
func (m *Member[X]) Addr() netip.AddrPort    { return m.node.AddrPort() }
func (m *Member[X]) Endpoint() swim.Endpoint { return m.node.Endpoint() }
func (m *Member[X]) Incarnation() uint32     { return m.incarnation }

// Gone reports whether the member is dead or has left.
func (m *Member[X]) Gone() bool { return m.node.Gone() }

// Entry returns the member as it is now.
func (m *Member[X]) Entry() swim.Entry { return swim.Entry{Node: m.node, Incarnation: m.incarnation} }

// RoundTrip estimates how long a member takes to answer, as TCP does (Jacobson 1988):
// with a smoothed mean and a smoothed deviation.
type RoundTrip struct {
	Mean, Deviation uint32 // microseconds; a mean of 0 means that nothing was measured
}

// Observe adds one measured round trip.
func (r *RoundTrip) Observe(rtt time.Duration) {
	x := uint32(min(max(rtt.Microseconds(), 1), 1<<30))
	if r.Mean == 0 {
		r.Mean, r.Deviation = x, x/2
		return
	}
	diff := int64(x) - int64(r.Mean)
	r.Mean = uint32(max(int64(r.Mean)+diff/8, 1))
	if diff < 0 {
		diff = -diff
	}
	r.Deviation = uint32(int64(r.Deviation) + (diff-int64(r.Deviation))/4)
}

// Average returns the mean, or 0 if nothing was measured.
func (r RoundTrip) Average() time.Duration { return time.Duration(r.Mean) * time.Microsecond }

// Timeout returns after how long an answer is late. A healthy member hardly ever is.
func (r RoundTrip) Timeout() time.Duration {
	return r.Average() + 4*time.Duration(r.Deviation)*time.Microsecond
}
