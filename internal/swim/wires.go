package swim

import (
	"net/netip"

	"github.com/swimguard/memberlist/internal/wire"
)

// ConnEnding is how a wire has ended.
type ConnEnding uint8

const (
	ConnLapsed ConnEnding = iota // after a close notification, or by a timeout, which a host that is only cut off causes too
	ConnReset                    // by a reset: the work of a firewall, of Windows, or of a host that has forgotten the wire
	ConnClosed                   // closed without a close notification, as the kernel does for a process that has died
)

// The end of a wire tells of a process only if the wire leads to that process. A proxy ends its streams
// when it dies itself. So the request says what the opener sees of its end, and the acceptor compares:
//
//	opener ── "marked, port 40001" ──────────────────► acceptor sees the mark: direct
//	opener ── "marked, port 40001" ──► proxy ────────► acceptor sees none: proxied
//
// The mark is a small segment size, which passes NATs and no proxy. Unless both ends run on Linux, the port decides. Then
// a NAT that changes ports looks like a proxy, and a proxy that keeps them is not found: see refuteToNeighbours.
//
// The ack names the path. Neither member keeps a proxied wire, so it holds no old process of a reloaded proxy either.

// Opener is what a member sees of the end that has opened a wire. What the transport does not know is zero.
type Opener struct {
	Host      netip.Addr
	Port      uint16
	Marked    bool
	SeesMarks bool // Marked is known
}

// Request returns Ping.Want for the request of a wire: the port, and one byte for the mark.
func (o Opener) Request() []byte {
	want := []byte{byte(o.Port >> 8), byte(o.Port), 0}
	if o.Marked {
		want[2] = 1
	}
	return want
}

// ConnPath is what lies between the two ends of a wire. Its value is sent in Ack.Got.
type ConnPath uint8

const (
	// PathUnchecked: the acceptor has a release that compares nothing, so a proxy may stand in front of it.
	PathUnchecked ConnPath = iota
	// PathDirect: the wire leads from process to process.
	PathDirect
	// PathOtherHost: the same, but the wire comes from another host than the opener announces. Anybody may have opened it.
	PathOtherHost
	// PathProxied: the wire leads through a proxy.
	PathProxied
)

// Answer returns Ack.Got for the ack of a wire: the path, and a byte that older releases neither send nor read.
func (p ConnPath) Answer() []byte { return []byte{byte(p), 1} }

// MayHaveMissedMark reports whether an older release, which sees only smaller marks, has answered PathProxied.
func MayHaveMissedMark(got []byte) bool { return len(got) == 1 && ConnPath(got[0]) == PathProxied }

// PathOfAnswer reads what Answer has returned.
func PathOfAnswer(got []byte) ConnPath {
	if len(got) == 0 || ConnPath(got[0]) > PathProxied {
		return PathUnchecked
	}
	return ConnPath(got[0])
}

// PathOf compares a request with what the acceptor sees.
func PathOf(seen Opener, req *wire.Ping) ConnPath {
	otherHost := seen.Host.IsValid() && seen.Host != AddrPort(req.SourceAddr, 0).Addr()
	var proxied bool
	switch want := req.Want; {
	case len(want) < 3:
		proxied = otherHost // a guess, because a member of 0.1.0 says nothing, and would take the end of a proxy for a crash
	case want[2]&1 != 0 && seen.SeesMarks:
		proxied = !seen.Marked
	default:
		port := uint16(want[0])<<8 | uint16(want[1])
		proxied = port != 0 && seen.Port != 0 && port != seen.Port
	}
	switch {
	case proxied:
		return PathProxied
	case otherHost:
		return PathOtherHost
	}
	return PathDirect
}

// Witnessing says whether neighbours would see the end of this process, and if not, why.
type Witnessing uint8

const (
	Witnessed          Witnessing = iota // enough neighbours would, or there is no other member
	WiresOff                             // this node keeps no wires
	WiresNotOpen                         // too few wires are open at the moment
	WiresProxied                         // proxies lie between this node and its neighbours
	WiresFromElsewhere                   // the wires of this node come from another host than it announces
	TooFewWithWires                      // too few other members keep wires
)

const (
	// A call-out raises the incarnation by PreemptiveRefuteStep. So a witness can tell a call-out from a metadata change, even if
	// the call-out brings new metadata too.
	PreemptiveRefuteStep = 16

	// The first refutation of a new process raises the incarnation by SuccessorStep. That is more than all
	// call-outs during one outage, so the members can tell a new process from the old one: see package damping.
	SuccessorStep = 16 * PreemptiveRefuteStep
)
