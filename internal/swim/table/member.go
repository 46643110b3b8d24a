package table

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Member is what a node knows about one member, or about itself. A table may hold very many, so a member
// takes 48 bytes: the next larger size that Go allocates is 64. With a type parameter for Local, the table and
// the parts that use it would be compiled again for each package that imports the library.
type Member struct {
	node        *swim.Record // only Set replaces it, so counts, zones and sketch cannot fall behind
	incarnation uint32
	rank        uint32        // ShortRank of its name
	since       time.Duration // from the epoch to the last change of its state
	RTT         RoundTrip
	Update      *transmit.Entry[Update] // what waits to be gossiped about the member, or nil
	Local       *Local                  // nil for most members
}

// Local holds what only the user of the table understands, such as a probe or a suspicion.
type Local struct{ Value any }

// Update is one statement about a member. The message is encoded when it is sent. That
// takes some ten nanoseconds, and the encoded message would take three times the memory
// for as long as it waits. A queue entry with an Update takes 64 bytes.
type Update struct {
	About        *Member // its record is encoded when the update is sent
	From         *string // the accuser, for suspect and dead
	Incarnation  uint32
	Kind         wire.Type // alive, suspect or dead
	Witness      bool      // for suspect and dead: the accuser is a witness of a crash
	ForNewMember bool      // for alive: see wire.ForNewMember
	Class        Class
}

// Class says which updates go first under load. Package gossip has the values.
type Class uint8

// Record returns the present record. It is replaced with every change, and never modified.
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

// Timeout returns after how long an answer is late. A healthy member hardly ever is.
func (r RoundTrip) Timeout() time.Duration {
	return r.Average() + 4*time.Duration(r.Deviation)*time.Microsecond
}
