package driver

import (
	"net"
	"net/netip"

	"github.com/swimguard/memberlist/internal/swim"
)

// ParseEndpoint accepts every address that the transport may understand.
func ParseEndpoint(addr, name string) swim.Endpoint {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return swim.Endpoint{Addr: netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()), Name: name}
	}
	return swim.Endpoint{Host: addr, Name: name}
}

// NodeEndpoint returns where to reach a node. If the program has made the node itself,
// its Addr may be no IP address.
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

// WithoutZone returns an address as members announce it.
func WithoutZone(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().WithZone(""), a.Port())
}
