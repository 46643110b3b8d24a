package sockets

import (
	"net/netip"
	"testing"
)

func TestNamedDoesNotDependOnTheOrderOfDNSAnswers(t *testing.T) {
	low, high := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	own := []hostAddr{{high, "eth0"}, {low, "eth1"}}
	for _, answer := range [][]netip.Addr{{low, high}, {high, low}} {
		if got := named("host", own, func(string) []netip.Addr { return answer }); got != low {
			t.Errorf("%v: got %v", answer, got)
		}
	}
}
