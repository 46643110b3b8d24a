package sockets

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestWhichAddressesAreOnAContainerBridge(t *testing.T) {
	for link, want := range map[string]bool{
		"docker0": true, "docker_gwbridge": true, "br-3f2a91c04b7e": true, "podman1": true, "virbr0": true, "lxdbr0": true,
		"eth0": false, "br0": false, "br-lan": false, "vmbr0": false, "cni0": false, "wg0": false,
	} {
		if got := (hostAddr{netip.MustParseAddr("10.0.0.1"), link}).onBridge(); got != want {
			t.Errorf("%s: onBridge() = %v, want %v", link, got, want)
		}
	}
	if (hostAddr{netip.MustParseAddr("10.1.15.1"), "docker0"}).onBridge() {
		t.Error("a subnet of flannel counts as hidden")
	}
	if !(hostAddr{dockerDefault, "renamed"}).onBridge() {
		t.Error("Docker's address needs Docker's name")
	}
}

func TestBridgeLeadsOnlyToItsHostAndItsContainers(t *testing.T) {
	ip := netip.MustParseAddr
	all := []hostAddr{{dockerDefault, "docker0"}, {ip("172.18.0.1"), "br-3f2a91c04b7e"}, {ip("203.0.113.2"), "eth0"}}
	for _, tc := range []struct {
		to, source netip.Addr
		want       string
	}{
		{ip("172.17.0.5"), dockerDefault, "<nil>"},
		{ip("172.18.0.5"), ip("172.18.0.1"), "<nil>"},
		{ip("203.0.113.2"), ip("203.0.113.2"), "<nil>"},
		{ip("127.0.0.2"), ip("127.0.0.1"), "<nil>"},
		{ip("198.51.100.1"), netip.Addr{}, "<nil>"}, // the dial says that there is no route
		{ip("203.0.113.1"), ip("203.0.113.2"), "this node advertises 172.17.0.1, the address of the container bridge docker0, " +
			"which does not lead to 203.0.113.1: set AdvertiseAddr, for example to 203.0.113.2"},
	} {
		if err := all[0].leadsTo(tc.to, tc.source, all); fmt.Sprint(err) != tc.want {
			t.Errorf("to %v: %v", tc.to, err)
		}
	}
}
