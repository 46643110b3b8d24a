package swim

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/transmit"
)

// member is what this node knows about one member, or about itself. A table may hold very
// many of them, so a member takes 48 bytes: the next larger size that Go allocates is 64.
type member struct {
	node        *Record // replaced with every change, never modified
	incarnation uint32
	rank        uint32 // the upper half of rankOf its name
	rtt         roundTrip
	since       time.Duration         // from memberTable.epoch to the last change
	news        *transmit.Entry[news] // waiting to be gossiped, or nil
	extra       *details              // read with details, write with editDetails
}

// gone reports whether the member is dead or has left.
func (m *member) gone() bool { return m.node.gone() }

func (m *member) endpoint() Endpoint { return m.node.endpoint() }

// addrPort returns an address in canonical form: the 4 and the 16 bytes of an IPv4
// address give the same result. It is invalid if ip has any other length.
func addrPort(ip []byte, port uint16) netip.AddrPort {
	addr, ok := netip.AddrFromSlice(ip)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(addr.Unmap(), port)
}

// details holds the fields that are zero for most members, so that a member stays small.
type details struct {
	probe     *probe     // in flight
	suspicion *suspicion // not nil exactly while the state is Suspect
	departure *departure // the member's goodbye, which this node does not believe yet
	history   *history   // read with history, write with editHistory
	nackTime  roundTrip  // how long the member, as a helper, takes to send a nack
	hidden    bool       // users are not told about the member
	unheard   bool       // read with Core.heard
	shared    bool       // other members have these details too: see setUnheard
	wireBroke bool       // a wire had broken when this node declared the member dead: see brokenWireCounts
	greeted   bool       // the member is unheard and has got a ping: see greet
}

// details returns a copy of the details of m.
func (m *member) details() details {
	if m.extra == nil {
		return details{}
	}
	return *m.extra
}

// editDetails lets f change the details of m. If all are zero then, their memory is freed.
func (m *member) editDetails(f func(r *details)) {
	r := m.details()
	r.shared = false
	f(&r)
	if r == (details{}) {
		m.extra = nil
		return
	}
	if m.extra == nil || m.extra.shared {
		m.extra = new(details)
	}
	*m.extra = r
}

// history is what this node remembers about a member that was in doubt, has moved, has a key, or
// announces more than this node understands.
type history struct {
	answered time.Time      // when the member last answered while another node claimed its name
	claimant netip.AddrPort // that node
	lookedAt time.Time      // when a verdict last made this node look at the member
	former   *former        // the owner of the name before it moved, or nil
	evidence []Evidence     // the last maxEvidence pieces
	versions []byte         // read with foreignVersions
	signed   *signed        // read with member.signed
}

// history returns a copy of m's history.
func (m *member) history() history {
	if kept := m.details().history; kept != nil {
		return *kept
	}
	return history{}
}

// editHistory returns m's history for writing.
func (m *member) editHistory() *history {
	if m.details().history == nil {
		m.editDetails(func(r *details) { r.history = new(history) })
	}
	return m.extra.history
}
