package memberlist

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"
)

func TestStreamsLeaveFromTheBoundAddress(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs 127.0.0.2")
	}
	for _, tc := range []struct {
		bound    []string
		to, want string
	}{
		{[]string{"127.0.0.2"}, "127.0.0.3", "127.0.0.2"},
		{[]string{"127.0.0.2", "127.0.0.4"}, "127.0.0.3", "127.0.0.2"},
		{[]string{"0.0.0.0"}, "127.0.0.3", "127.0.0.1"},
		{[]string{"::1", "127.0.0.2"}, "127.0.0.3", "127.0.0.2"},
		{[]string{"127.0.0.2"}, "::1", "::1"},
		{[]string{"::1"}, "127.0.0.3", "127.0.0.1"},
	} {
		if (tc.bound[0] == "::1" || tc.to == "::1") && !hasIPv6() {
			continue
		}
		a, b := newTestTransport(t, tc.bound...), newTestTransport(t, tc.to)
		conn, err := a.DialTimeout(b.sockets[0].TCP.Addr().String(), time.Minute)
		if err != nil {
			t.Fatalf("from %s to %s: %v", tc.bound, tc.to, err)
		}
		if got := conn.LocalAddr().(*net.TCPAddr).IP.String(); got != tc.want {
			t.Errorf("bound to %s: the stream to %s comes from %s, want %s", tc.bound, tc.to, got, tc.want)
		}
		conn.Close()
	}
}

// Members announce their addresses without a zone, and the system reports senders with one.
func TestLinkLocalSenderIsKnownWithoutItsZone(t *testing.T) {
	from := &net.UDPAddr{IP: net.ParseIP("fe80::2"), Port: 7946, Zone: "eth0"}
	for own, want := range map[string]string{
		"fe80::1":     "[fe80::2]:7946",
		"2001:db8::1": "[fe80::2%eth0]:7946", // no bound address could supply the zone of an answer
	} {
		c := loopback("a")
		c.AdvertiseAddr = own
		r := packetReader{m: start(t, c)}
		if r.begin(&Packet{From: from}); r.from.Addr != netip.MustParseAddrPort(want) {
			t.Errorf("at %s the sender is %v, want %s", own, r.from.Addr, want)
		}
	}
}

func TestCIDRsAllowLinkLocalSenders(t *testing.T) {
	c := loopback("a")
	c.CIDRsAllowed, _ = ParseCIDRs([]string{"127.0.0.0/8", "fe80::/120"})
	m := start(t, c)
	for ip, want := range map[string]bool{"fe80::2": true, "fe80::1:2": false} {
		if got := m.sourceAllowed(&net.UDPAddr{IP: net.ParseIP(ip), Port: 7946, Zone: "eth0"}); got != want {
			t.Errorf("%s is allowed: %v", ip, got)
		}
	}
}
