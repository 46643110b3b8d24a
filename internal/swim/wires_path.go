package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// The end of a wire tells of a process only if the wire leads to that process. A proxy ends its streams
// when it dies itself. So the opener names the port of its end, and the acceptor compares:
//
//	opener ── request: "my port is 40001" ──────────────────► acceptor sees 40001: direct
//	opener ── request: "my port is 40001" ──► proxy ────────► acceptor sees 52310: proxied
//
// The ack names the path. Neither member keeps a proxied wire, so it holds no old process of a reloaded proxy either.
// A NAT that changes ports looks like a proxy. A proxy that keeps them is not found: see callOutToNeighbours.

// WirePath is what lies between the two ends of a wire. Its value is sent in Ack.Got.
type WirePath uint8

const (
	// PathUnchecked: the acceptor has a release that compares no ports, so a proxy may stand in front of it.
	PathUnchecked WirePath = iota
	// PathDirect: the wire leads from process to process.
	PathDirect
	// PathOtherHost: the same, but the wire comes from another host than the opener announces. Anybody may have opened it.
	PathOtherHost
	// PathProxied: the wire leads through a proxy.
	PathProxied
)

// WireRequest returns Ping.Want for the request of a wire. port is that of the opener's end, or 0 if the transport has none.
func WireRequest(port uint16) []byte { return []byte{byte(port >> 8), byte(port)} }

// Answer returns Ack.Got for the ack of a wire.
func (p WirePath) Answer() []byte { return []byte{byte(p)} }

// PathOfAnswer reads what Answer has returned.
func PathOfAnswer(got []byte) WirePath {
	if len(got) == 0 || WirePath(got[0]) > PathProxied {
		return PathUnchecked
	}
	return WirePath(got[0])
}

// pathOf returns the path of a request that comes from this address. Its host is invalid, or its port
// is 0, if the transport does not know it.
func pathOf(from netip.AddrPort, req *wire.Ping) WirePath {
	otherHost := from.Addr().IsValid() && from.Addr() != addrPort(req.SourceAddr, 0).Addr()
	if len(req.Want) < 2 {
		if otherHost {
			return PathProxied // probably; and an opener that names no port would take the end of a proxy for a crash
		}
		return PathDirect
	}
	switch port := uint16(req.Want[0])<<8 | uint16(req.Want[1]); {
	case port != 0 && from.Port() != 0 && port != from.Port():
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

// Witnessing reports whether enough members have a wire whose end would tell them of a crash of this node.
func (c *Core) Witnessing(now time.Time) Witnessing {
	if !c.keepsWires() {
		return WiresOff
	}
	var witnesses []*member
	why := WiresNotOpen
	for _, w := range c.wires.ends {
		switch {
		case !w.current():
		case w.path == PathProxied:
			why = WiresProxied
		case w.since.IsZero():
		case w.path == PathOtherHost && !w.accepted:
			if why == WiresNotOpen {
				why = WiresFromElsewhere
			}
		case !slices.Contains(witnesses, w.member):
			witnesses = append(witnesses, w.member)
		}
	}
	needed := c.witnessesNeeded()
	switch {
	case len(witnesses) >= needed:
		return Witnessed
	case len(c.neighbours(nil, now, following, needed)) < needed:
		return TooFewWithWires
	}
	return why
}
