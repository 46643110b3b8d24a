package memberlist_test

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// newTestTransport opens a transport on these addresses, with one port for all.
func newTestTransport(t testing.TB, addrs ...string) *memberlist.NetTransport {
	t.Helper()
	tr, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: addrs, Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tr.Shutdown() })
	return tr
}

// saysAddressInUse reports whether the text of err has the system's words for a port that is taken.
func saysAddressInUse(err error) bool {
	inUse := syscall.EADDRINUSE
	if runtime.GOOS == "windows" {
		inUse = 10048 // WSAEADDRINUSE
	}
	return strings.Contains(err.Error(), inUse.Error())
}

func hasIPv6() bool {
	l, err := net.Listen("tcp", "[::1]:0")
	if err == nil {
		l.Close()
	}
	return err == nil
}

func TestNewNetTransportRefusesBadConfig(t *testing.T) {
	for _, tc := range []struct {
		addrs []string
		port  int
		want  string
	}{
		{nil, 0, "at least one bind address is required"},
		{[]string{"", "127.0.0.1"}, 0, `bind address "" is not an IP address`},
		{[]string{"127.0.0.1", "::1%lo]:7404"}, 0, `bind address "::1%lo]:7404" is not an IP address`},
		{[]string{"127.0.0.1", "eth0"}, 0, `bind address "eth0" is not an IP address`},
		{[]string{"127.0.0.1"}, -1, "bind port -1 is not between 0 and 65535"},
		{[]string{"127.0.0.1"}, 65536, "bind port 65536 is not between 0 and 65535"},
	} {
		tr, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: tc.addrs, BindPort: tc.port})
		if err == nil || err.Error() != tc.want {
			t.Errorf("%q port %d: %v, want %s", tc.addrs, tc.port, err, tc.want)
		}
		if tr != nil {
			tr.Shutdown()
		}
	}
}

// X55: some programs keep the brackets when they cut the port from "[::1]:7946".
func TestBindAddrMayHaveBrackets(t *testing.T) {
	if !hasIPv6() {
		t.Skip("no IPv6")
	}
	c := nodetest.Loopback("a")
	c.BindAddr = "[::1]"
	m := nodetest.Start(t, c)
	if got := m.LocalNode().Addr; !got.Equal(net.IPv6loopback) {
		t.Errorf("bound to %v", got)
	}
}

func TestNetTransportCarriesStreams(t *testing.T) {
	a, b := newTestTransport(t, "127.0.0.1"), newTestTransport(t, "127.0.0.1")
	near, err := a.DialAddressTimeout(memberlist.Address{Addr: boundAt(b, "127.0.0.1"), Name: "b"}, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far := <-b.StreamCh()
	defer far.Close()
	near.Write([]byte("hello"))
	got := make([]byte, 5)
	if _, err := io.ReadFull(far, got); err != nil || string(got) != "hello" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestNetTransportIngests(t *testing.T) {
	testIngest(t, newTestTransport(t, "127.0.0.1"))
}

func TestNetTransportAfterShutdown(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	to := boundAt(tr, "127.0.0.1")
	tr.Shutdown()
	near, far := net.Pipe()
	conn := &closingConn{streamConn: streamConn{r: strings.NewReader("x")}}
	_, writeErr := tr.WriteTo([]byte("hello"), to)
	_, dialErr := tr.DialTimeout(to, 10*time.Second)
	for name, err := range map[string]error{
		"write":         writeErr,
		"dial":          dialErr,
		"ingest packet": tr.IngestPacket(conn, nil, time.Now(), true),
		"ingest stream": tr.IngestStream(near),
	} {
		if !errors.Is(err, net.ErrClosed) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := far.Read(make([]byte, 1)); err != io.EOF || !conn.closed {
		t.Error("an ingested connection was not closed")
	}
}

func TestNetTransportLeavesMetricLabelsAlone(t *testing.T) {
	sink := metrics.NewInmemSink(time.Hour, time.Hour)
	config := metrics.DefaultConfig("service")
	config.EnableRuntimeMetrics = false
	config.EnableHostnameLabel = true // go-metrics appends this to the labels
	config.EnableServiceLabel = true
	metertest.Listen(t, config, sink)

	labels := make([]metrics.Label, 1, 8)
	labels[0] = metrics.Label{Name: "dc", Value: "one"}
	tr, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, MetricLabels: labels})
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Shutdown()
	for range 2 {
		tr.WriteTo([]byte("hello"), boundAt(tr, "127.0.0.1"))
		<-tr.PacketCh()
	}
	if extra := labels[:2][1]; extra != (metrics.Label{}) {
		t.Errorf("written behind the caller's labels: %v", extra)
	}
	var bytes float64
	for _, interval := range sink.Data() {
		for name, counter := range interval.Counters {
			if strings.Contains(name, "memberlist.udp.received") && strings.Contains(name, "dc=one") {
				bytes += counter.Sum
			}
		}
	}
	if bytes != 10 {
		t.Errorf("counted %v bytes, want 10", bytes)
	}
}

func TestBindErrorClosesEverythingAndNamesTheCause(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, portText, _ := net.SplitHostPort(taken.Addr().String())
	port, _ := strconv.Atoi(portText)
	_, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port})
	if err == nil || !strings.HasPrefix(err.Error(), `failed to start TCP listener on "127.0.0.1" port `+portText+": ") ||
		!saysAddressInUse(err) {
		t.Errorf("TCP: %v", err)
	}

	port = testkit.FreePort(t)
	portText = strconv.Itoa(port)
	packets, err := net.ListenPacket("udp", "127.0.0.1:"+portText)
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	_, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port})
	if err == nil || !strings.HasPrefix(err.Error(), `failed to start UDP listener on "127.0.0.1" port `+portText+": ") ||
		!saysAddressInUse(err) {
		t.Errorf("UDP: %v", err)
	}
	free, err := net.Listen("tcp", "127.0.0.1:"+portText)
	if err != nil {
		t.Fatalf("the TCP listener was not closed: %v", err)
	}
	free.Close()
}

func TestFinalAdvertiseAddrGiven(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	bound := tr.GetAutoBindPort()
	for _, tc := range []struct {
		ip       string
		port     int
		want     string
		size     int
		wantPort int
		err      string
	}{
		{"192.0.2.1", 7946, "192.0.2.1", 4, 7946, ""},
		{"::ffff:192.0.2.1", 65535, "192.0.2.1", 4, 65535, ""},
		{"2001:db8::1", 1, "2001:db8::1", 16, 1, ""},
		{"192.0.2.1", 0, "192.0.2.1", 4, bound, ""},
		{"192.0.2.1", -1, "", 0, 0, "advertise port -1 is not between 0 and 65535"},
		{"192.0.2.1", 65536, "", 0, 0, "advertise port 65536 is not between 0 and 65535"},
		{"localhost", 7946, "", 0, 0, `failed to parse advertise address "localhost"`},
		{"192.0.2.1:7946", 7946, "", 0, 0, `failed to parse advertise address "192.0.2.1:7946"`},
		{"::", 7946, "::", 16, 7946, ""},
		{"0.0.0.0", 7946, "0.0.0.0", 4, 7946, ""},
	} {
		ip, port, err := tr.FinalAdvertiseAddr(tc.ip, tc.port)
		if tc.err != "" {
			if err == nil || err.Error() != tc.err {
				t.Errorf("%s %d: %v, want %s", tc.ip, tc.port, err, tc.err)
			}
			continue
		}
		if err != nil {
			t.Errorf("FinalAdvertiseAddr(%q, %d): %v", tc.ip, tc.port, err)
		} else if ip.String() != tc.want || len(ip) != tc.size || port != tc.wantPort {
			t.Errorf("FinalAdvertiseAddr(%q, %d) = %v (%d bytes), %d; want %s (%d bytes), %d", tc.ip, tc.port, ip, len(ip), port, tc.want, tc.size, tc.wantPort)
		}
	}
}

func TestFinalAdvertiseAddrOfBoundAddress(t *testing.T) {
	binds := map[string]int{"127.0.0.1": 4, "::ffff:127.0.0.1": 4}
	if hasIPv6() {
		binds["::1"] = 16
	}
	for bind, size := range binds {
		tr := newTestTransport(t, bind)
		ip, port, err := tr.FinalAdvertiseAddr("", 1234)
		if want := strings.TrimPrefix(bind, "::ffff:"); err != nil {
			t.Errorf("bound to %s: FinalAdvertiseAddr: %v", bind, err)
		} else if ip.String() != want || len(ip) != size || port != tr.GetAutoBindPort() {
			t.Errorf("bound to %s: advertises %v (%d bytes), port %d; want %s (%d bytes), port %d", bind, ip, len(ip), port, want, size, tr.GetAutoBindPort())
		}
	}
}

func TestFinalAdvertiseAddrIsNeverUnspecified(t *testing.T) {
	binds := []string{"0.0.0.0"}
	if hasIPv6() {
		binds = append(binds, "::")
	}
	for _, bind := range binds {
		tr := newTestTransport(t, bind)
		ip, port, err := tr.FinalAdvertiseAddr("", 0)
		if err != nil {
			// This machine may have only public addresses, or only loopback.
			if !strings.Contains(err.Error(), "no private IP address found, and explicit IP not provided") {
				t.Errorf("bound to %s: %v", bind, err)
			}
		} else if ip.IsUnspecified() || ip.IsLoopback() && bind == "0.0.0.0" {
			t.Errorf("bound to %s: advertises %v, want an address that other hosts can reach", bind, ip)
		} else if len(ip) != 16 || port != tr.GetAutoBindPort() {
			t.Errorf("bound to %s: advertises an address of %d bytes and port %d, want 16 and %d", bind, len(ip), port, tr.GetAutoBindPort())
		}
	}
}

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
		conn, err := a.DialTimeout(boundAt(b, tc.to), time.Minute)
		if err != nil {
			t.Fatalf("from %s to %s: %v", tc.bound, tc.to, err)
		}
		if got := conn.LocalAddr().(*net.TCPAddr).IP.String(); got != tc.want {
			t.Errorf("bound to %s: the stream to %s comes from %s, want %s", tc.bound, tc.to, got, tc.want)
		}
		conn.Close()
	}
}

func TestCIDRsAllowLinkLocalSenders(t *testing.T) {
	for ip, want := range map[string]bool{"fe80::2": true, "fe80::1:2": false} {
		sink := metertest.NewSink(t)
		synctest.Test(t, func(t *testing.T) {
			c, _ := nodetest.TapConfig("a")
			c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"127.0.0.0/8", "fe80::/120"})
			c.MetricLabels = []metrics.Label{sink.Label}
			m := nodetest.Start(t, c)
			nodetest.Deliver(m, &memberlist.Packet{Buf: nodetest.Friend.Append(nil), From: &net.UDPAddr{IP: net.ParseIP(ip), Port: 7946, Zone: "eth0"}, Timestamp: time.Now()})
			if got := !slices.Contains(sink.Reasons(), "address"); got != want {
				t.Errorf("%s is allowed: %v", ip, got)
			}
		})
	}
}

func TestNetTransportCarriesPackets(t *testing.T) {
	a, b := newTestTransport(t, "127.0.0.1"), newTestTransport(t, "127.0.0.1")
	for _, size := range []int{1, 1400, nodetest.LargeDatagram()} {
		before := time.Now()
		buf := bytes.Repeat([]byte{byte(size)}, size)
		sent, err := a.WriteToAddress(buf, memberlist.Address{Addr: netip.MustParseAddrPort(boundAt(b, "127.0.0.1")).String(), Name: "b"})
		if err != nil {
			t.Fatal(err)
		}
		p := <-b.PacketCh()
		if !bytes.Equal(p.Buf, buf) {
			t.Errorf("%d bytes sent, %d received", size, len(p.Buf))
		}
		if cap(p.Buf) > max(64, size+size/8) {
			t.Errorf("packet of %d bytes pins %d", size, cap(p.Buf))
		}
		from, ok := p.From.(*net.UDPAddr)
		if !ok || from.AddrPort() != netip.MustParseAddrPort(boundAt(a, "127.0.0.1")) || len(from.IP) != 4 {
			t.Errorf("from %#v, want %v", p.From, netip.MustParseAddrPort(boundAt(a, "127.0.0.1")))
		}
		for _, at := range []time.Time{sent, p.Timestamp} {
			if at.Before(before) || time.Since(at) < 0 {
				t.Errorf("sent or received at %v, which is not between %v and now", at, before)
			}
		}
	}
}

// boundAt returns the address of the sockets that tr has bound to an IP address.
func boundAt(tr *memberlist.NetTransport, ip string) string {
	return net.JoinHostPort(ip, strconv.Itoa(tr.GetAutoBindPort()))
}

func TestAdvertiseAddrInBrackets(t *testing.T) {
	conf := memberlist.DefaultLocalConfig()
	conf.BindAddr, conf.BindPort, conf.AdvertiseAddr, conf.LogOutput = "127.0.0.1", 0, "[::1]", io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	if got := list.LocalNode().Addr; !got.Equal(net.IPv6loopback) {
		t.Errorf("advertises %v", got)
	}
}
