package sockets

import (
	"net/netip"
	"testing"
)

func TestNamedIsAnAddressOfThisHost(t *testing.T) {
	ip := netip.MustParseAddr
	own := []hostAddr{{Loopback, "lo"}, {ip("10.0.0.1"), "eth0"}, {ip("fd00::1"), "eth0"}, {ip("fe80::1"), "eth0"}}
	dns := map[string][]netip.Addr{
		"both":    {ip("fd00::1"), ip("::ffff:10.0.0.1")},
		"six":     {ip("fe80::1"), ip("fd00::1")},
		"service": {ip("10.0.0.2"), ip("10.0.0.1")},
		"nat":     {ip("192.0.2.1")},
		"debian":  {ip("127.0.1.1"), Loopback},
	}
	for want, texts := range map[netip.Addr][]string{
		Loopback:       {"localhost", "LocalHost.", "localhost:7946", " 127.0.0.1\n"},
		ip("::1"):      {"[::1]:7946"},
		ip("10.0.0.1"): {"both", "service", "both:7946", "10.0.0.1:7946"},
		ip("fd00::1"):  {"six"},
		{}:             {"nat", "debian", "unknown", "", " ", "[", ":7946", "<nil>", "0.0.0.0", "[::]"},
	} {
		for _, text := range texts {
			if got := named(text, own, func(host string) []netip.Addr { return dns[host] }); got != want {
				t.Errorf("%q: %v, want %v", text, got, want)
			}
		}
	}
}
