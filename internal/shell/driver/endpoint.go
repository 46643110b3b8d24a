package driver

import (
	"net"
	"net/netip"

	"github.com/swimguard/memberlist/internal/swim"
)

// ParseEndpoint converts addr to an endpoint. Anything but an IP address with a port is kept as
// text, because a custom transport may understand it.
func ParseEndpoint(addr, name string) swim.Endpoint {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return swim.Endpoint{Addr: netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()), Name: name}
	}
	return swim.Endpoint{Host: addr, Name: name}
}

// NodeEndpoint returns the endpoint of n. If the program has built n itself, n.Addr may not be a
// valid IP address.
func NodeEndpoint(n *swim.Node) swim.Endpoint {
	if ip, ok := netip.AddrFromSlice(n.Addr); ok {
		return swim.Endpoint{Addr: netip.AddrPortFrom(ip.Unmap(), n.Port), Name: n.Name}
	}
	return swim.Endpoint{Host: n.Address(), Name: n.Name}
}

// SourceEndpoint converts the address of a sender. nil gives the zero endpoint.
func SourceEndpoint(addr net.Addr) swim.Endpoint {
	switch a := addr.(type) {
	case nil:
		return swim.Endpoint{}
	case *net.UDPAddr:
		ap := a.AddrPort() // zero if a is nil
		return swim.Endpoint{Addr: netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())}
	case *net.TCPAddr:
		e := ParseEndpoint(a.String(), "")
		e.Addr = WithoutZone(e.Addr)
		return e
	default:
		return ParseEndpoint(addr.String(), "")
	}
}

// WithoutZone removes the IPv6 zone from a, because members advertise addresses without one.
func WithoutZone(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().WithZone(""), a.Port())
}
