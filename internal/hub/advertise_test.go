package hub

import (
	"net"
	"net/netip"
	"testing"
)

func TestAdvertiseAddrInBrackets(t *testing.T) {
	ip, _, err := new(Hub).Advertise(netip.AddrPort{}, "[::1]", 7946)
	if !ip.Equal(net.IPv6loopback) {
		t.Error(ip, err)
	}
}
