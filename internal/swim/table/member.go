package table

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Member is what a node knows about one member, or about itself. A table may hold very many, so a
// Member must stay within 48 bytes: the next larger size that Go allocates is 64. Local is not a
// type parameter, because the table and its users would then be compiled again for each package
// that imports the library.
type Member struct {
	node        *swim.Record // replace it only with Set, which updates the table's caches
	incarnation uint32
	rank        uint32        // hash of its name (ShortRank)
	since       time.Duration // when its state last changed, counted from the table's epoch
	RTT         RoundTrip
	Update      *transmit.Entry[Update] // the queued gossip about the member, or nil
	Local       *Local                  // nil for most members
}

// Local holds the core's own data about a member, such as a probe or a suspicion.
type Local struct{ Value any }

// Update is a queued alive, suspect or dead message about a member. It is encoded only when it is
// sent, which takes some ten nanoseconds. An encoded message would take three times the memory in
// the queue. A queue entry takes 64 bytes.
type Update struct {
	About        *Member // its record is encoded when the update is sent
	From         *string // for suspect and dead: the name of the message's author
	Incarnation  uint32
	Kind         wire.Type // alive, suspect or dead
	Witness      bool      // for suspect and dead: the author has itself detected a crash
	ForNewMember bool      // for alive: omit a signature that needs prior knowledge of the member
	Class        Class
}

// Class is the priority of an update during high churn. Package gossip has the values.
type Class uint8

// Record returns the member's current record. A record is never modified: each change replaces it.
func (m *Member) Record() *swim.Record { return m.node }

func (m *Member) Name() string            { return m.node.Name }
func (m *Member) State() swim.State       { return m.node.State }
func (m *Member) Addr() netip.AddrPort    { return m.node.AddrPort() }
func (m *Member) Endpoint() swim.Endpoint { return m.node.Endpoint() }
func (m *Member) Incarnation() uint32     { return m.incarnation }

// Gone reports whether the member is dead or has left.
func (m *Member) Gone() bool { return m.node.Gone() }

// Entry returns the member as it is now.
func (m *Member) Entry() swim.Entry { return swim.Entry{Node: m.node, Incarnation: m.incarnation} }

// RoundTrip estimates how long a member takes to answer, as TCP does (Jacobson 1988):
// with a smoothed mean and a smoothed deviation.
type RoundTrip struct {
	Mean, Deviation uint32 // microseconds; a mean of 0 means that nothing was measured
}

// Observe adds one measured round trip.
func (r *RoundTrip) Observe(rtt time.Duration) {
	x := uint32(min(max(rtt.Microseconds(), 1), 1<<30))
	if r.Mean == 0 {
		r.Mean = x
		r.Deviation = x / 2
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

// Timeout returns after how long an ack is late: the mean plus four deviations. A healthy member
// hardly ever takes longer.
func (r RoundTrip) Timeout() time.Duration {
	return r.Average() + 4*time.Duration(r.Deviation)*time.Microsecond
}
