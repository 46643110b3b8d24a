package packet_test

import (
	"net"
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// Members announce their addresses without a zone, and the system reports senders with one.
func TestLinkLocalSenderIsKnownWithoutItsZone(t *testing.T) {
	from := &net.UDPAddr{IP: net.ParseIP("fe80::2"), Port: 7946, Zone: "eth0"}
	for own, want := range map[string]string{
		"fe80::1":     "[fe80::2]:7946",
		"2001:db8::1": "[fe80::2%eth0]:7946", // no bound address could supply the zone of an answer
	} {
		c := nodetest.Loopback("a")
		c.AdvertiseAddr = own
		r := nodetest.PartOf[packet.Reader](nodetest.Start(t, c))
		if got := r.SenderOf(&packet.Packet{From: from}).Addr; got != netip.MustParseAddrPort(want) {
			t.Errorf("at %s the sender is %v, want %s", own, got, want)
		}
	}
}
