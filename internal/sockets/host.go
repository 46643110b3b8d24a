package sockets

import (
	"net"
	"net/netip"
)

// hostAddr is an address of this host.
type hostAddr struct {
	addr netip.Addr
	link string // the name of its interface
}

// hostAddrs returns the addresses of this host. It skips interfaces that cannot be read.
func hostAddrs() (all []hostAddr) {
	links, _ := net.Interfaces()
	for _, link := range links {
		addrs, _ := link.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, hostAddr{p.Addr().Unmap(), link.Name})
			}
		}
	}
	return all
}

// sourceFor returns the local address that the system would use to reach to, or the zero value if
// there is no route. It sends nothing.
func sourceFor(to netip.AddrPort) netip.Addr {
	if !to.IsValid() {
		return netip.Addr{}
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// InZoneOf adds the IPv6 zone of bound to a link-local address that has none. Members do not
// advertise zones, because a zone names an interface of one host.
func InZoneOf(bound netip.Addr, to netip.AddrPort) netip.AddrPort {
	if a := to.Addr(); bound.Zone() != "" && a.Zone() == "" && a.IsLinkLocalUnicast() {
		return netip.AddrPortFrom(a.WithZone(bound.Zone()), to.Port())
	}
	return to
}

// Zoned adds the zone of its interface to a link-local address of this host. On Linux, a listener
// of package net does not report the zone with which it was bound.
func Zoned(own netip.AddrPort) netip.AddrPort {
	if !own.Addr().IsLinkLocalUnicast() {
		return own
	}
	return zoned(own, hostAddrs())
}

func zoned(own netip.AddrPort, all []hostAddr) netip.AddrPort {
	for _, a := range all {
		if a.addr == own.Addr() {
			return netip.AddrPortFrom(a.addr.WithZone(a.link), own.Port())
		}
	}
	return own
}
