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

// hostAddrs leaves out the addresses that the system does not tell.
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

// sourceFor returns the address from which the system sends to another. The result is invalid if there is no
// route. sourceFor sends nothing.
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

// InZoneOf gives a link-local address without a zone the zone of bound. Members announce no zones, because
// a zone is the name of an interface of one host.
func InZoneOf(bound netip.Addr, to netip.AddrPort) netip.AddrPort {
	if a := to.Addr(); bound.Zone() != "" && a.Zone() == "" && a.IsLinkLocalUnicast() {
		return netip.AddrPortFrom(a.WithZone(bound.Zone()), to.Port())
	}
	return to
}

// Zoned gives a link-local address of this host the zone of its interface. A listener of package net on Linux
// does not tell the zone with which it was bound.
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
