package memberlist

import (
	"errors"
	"io"
	"log"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// newTestTransport opens a transport on these addresses, with one port for all.
func newTestTransport(t testing.TB, addrs ...string) *NetTransport {
	t.Helper()
	tr, err := NewNetTransport(&NetTransportConfig{BindAddrs: addrs, Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tr.Shutdown() })
	return tr
}

// newLoggedTransport opens a transport and returns its log lines. Lines are dropped while
// the test does not read.
func newLoggedTransport(t testing.TB) (*NetTransport, <-chan string) {
	t.Helper()
	lines := make(chan string, 1)
	tr, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, Logger: log.New(lineWriter(lines), "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tr.Shutdown() })
	return tr, lines
}

// lineWriter sends each Write to the channel, or drops it if that would block.
type lineWriter chan string

func (w lineWriter) Write(b []byte) (int, error) {
	select {
	case w <- string(b):
	default:
	}
	return len(b), nil
}

// saysAddressInUse reports whether the text of err has the system's words for a port that is taken.
func saysAddressInUse(err error) bool {
	inUse := syscall.EADDRINUSE
	if runtime.GOOS == "windows" {
		inUse = 10048 // WSAEADDRINUSE
	}
	return strings.Contains(err.Error(), inUse.Error())
}

// largeDatagram returns a size near the largest that UDP carries.
func largeDatagram() int { return 60_000 }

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
		{[]string{""}, 0, `bind address "" is not an IP address`},
		{[]string{"localhost"}, 0, `bind address "localhost" is not an IP address`},
		{[]string{"127.0.0.1:7946"}, 0, `bind address "127.0.0.1:7946" is not an IP address`},
		{[]string{"::1%lo]:7404"}, 0, `bind address "::1%lo]:7404" is not an IP address`},
		{[]string{"127.0.0.1", "eth0"}, 0, `bind address "eth0" is not an IP address`},
		{[]string{"127.0.0.1"}, -1, "bind port -1 is not between 0 and 65535"},
		{[]string{"127.0.0.1"}, 65536, "bind port 65536 is not between 0 and 65535"},
	} {
		tr, err := NewNetTransport(&NetTransportConfig{BindAddrs: tc.addrs, BindPort: tc.port})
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
	c := loopback("a")
	c.BindAddr = "[::1]"
	m := start(t, c)
	if got := m.netTransport.sockets[0].TCP.Addr().(*net.TCPAddr); !got.IP.Equal(net.IPv6loopback) {
		t.Errorf("bound to %v", got)
	}
}

func TestNetTransportWorksWithoutLogger(t *testing.T) {
	tr, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Shutdown()
	if tr.log == nil {
		t.Error("no logger")
	}
}

func TestNetTransportCarriesStreams(t *testing.T) {
	a, b := newTestTransport(t, "127.0.0.1"), newTestTransport(t, "127.0.0.1")
	near, err := a.DialAddressTimeout(Address{Addr: b.sockets[0].TCP.Addr().String(), Name: "b"}, 10*time.Second)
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

func TestNetTransportRecoversFromAcceptErrors(t *testing.T) {
	tr, lines := newLoggedTransport(t)
	listener := tr.sockets[0].TCP
	listener.SetDeadline(time.Unix(1, 0)) // makes Accept fail
	if line := <-lines; !strings.HasPrefix(line, "[ERR] memberlist: failed to accept TCP connection: ") {
		t.Errorf("logged %q", line)
	}
	listener.SetDeadline(time.Time{})
	conn, err := tr.DialTimeout(listener.Addr().String(), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	(<-tr.StreamCh()).Close()
}

func TestNetTransportShutdownNeedsNoReader(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	to := tr.sockets[0].TCP.Addr().String()
	// R86: the channel is full of packets, and no one takes the streams.
	for range 3 * packetQueue {
		if _, err := tr.WriteTo([]byte("hello"), to); err != nil {
			t.Fatal(err)
		}
	}
	var conns []net.Conn
	for range 3 {
		conn, err := tr.DialTimeout(to, 10*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	for full := false; !full; {
		select {
		case tr.packets <- &Packet{Buf: []byte("more")}:
		default:
			full = true
		}
	}
	errs := make(chan error, 2)
	ingested, far := net.Pipe()
	defer far.Close()
	go func() { errs <- tr.IngestStream(ingested) }()
	go func() { errs <- tr.IngestPacket(&streamConn{r: strings.NewReader("x")}, nil, time.Now(), false) }()

	// Several goroutines may call Shutdown. Each call returns when all loops have ended.
	var shutdowns sync.WaitGroup
	port := tr.GetAutoBindPort()
	for range 3 {
		shutdowns.Go(func() {
			if err := tr.Shutdown(); err != nil {
				t.Error(err)
			}
			tr.loops.Wait()
		})
	}
	shutdowns.Wait()
	again, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port})
	if err != nil {
		t.Errorf("port is not free: %v", err)
	} else {
		again.Shutdown()
	}
	for range 2 {
		if err := <-errs; !errors.Is(err, net.ErrClosed) {
			t.Errorf("ingestion ended with %v", err)
		}
	}
	for _, conn := range append(conns, far) {
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Error("a stream that nobody took is still open")
		}
	}
	if err := tr.Shutdown(); err != nil {
		t.Error(err)
	}
}

func TestNetTransportAfterShutdown(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	to := tr.sockets[0].TCP.Addr().String()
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
	tr, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, MetricLabels: labels})
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Shutdown()
	for range 2 {
		tr.WriteTo([]byte("hello"), tr.sockets[0].UDP.LocalAddr().String())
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

func TestSocketsShareOnePort(t *testing.T) {
	addrs := []string{"127.0.0.1"}
	if hasIPv6() {
		addrs = append(addrs, "::1")
	}
	tr := newTestTransport(t, addrs...)
	port := tr.GetAutoBindPort()
	if port == 0 {
		t.Fatal("no port")
	}
	for i, s := range tr.sockets {
		want := net.JoinHostPort(addrs[i], strconv.Itoa(port))
		if tcp, udp := s.TCP.Addr().String(), s.UDP.LocalAddr().String(); tcp != want || udp != want {
			t.Errorf("listening on %s and %s, want %s", tcp, udp, want)
		}
	}
	tr.Shutdown()
	again, err := NewNetTransport(&NetTransportConfig{BindAddrs: addrs, BindPort: port})
	if err != nil {
		t.Fatal(err)
	}
	if again.GetAutoBindPort() != port {
		t.Errorf("port %d, want %d", again.GetAutoBindPort(), port)
	}
	again.Shutdown()
}

func TestSocketsOfBothUnspecifiedAddresses(t *testing.T) {
	if !hasIPv6() {
		t.Skip("this machine has no IPv6")
	}
	for _, addrs := range [][]string{{"0.0.0.0", "::"}, {"::", "0.0.0.0"}, {"0.0.0.0", "::1"}} {
		tr := newTestTransport(t, addrs...)
		for i, s := range tr.sockets {
			if is4 := s.Addr.Is4(); s.Sends4 != is4 || s.Sends6 == is4 {
				t.Errorf("%s sends to IPv4: %v, to IPv6: %v", addrs[i], s.Sends4, s.Sends6)
			}
		}
		tr.Shutdown()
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
	_, err = NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port})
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
	_, err = NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port})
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
		{"::", 7946, "", 0, 0, `advertise address "::" is not the address of a host`},
		{"0.0.0.0", 7946, "", 0, 0, `advertise address "0.0.0.0" is not the address of a host`},
	} {
		ip, port, err := tr.FinalAdvertiseAddr(tc.ip, tc.port)
		if tc.err != "" {
			if err == nil || err.Error() != tc.err {
				t.Errorf("%s %d: %v, want %s", tc.ip, tc.port, err, tc.err)
			}
			continue
		}
		if err != nil || ip.String() != tc.want || len(ip) != tc.size || port != tc.wantPort {
			t.Errorf("%s %d: %v (%d bytes), %d, %v; want %s, %d", tc.ip, tc.port, ip, len(ip), port, err, tc.want, tc.wantPort)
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
		if want := strings.TrimPrefix(bind, "::ffff:"); err != nil || ip.String() != want || len(ip) != size || port != tr.GetAutoBindPort() {
			t.Errorf("bound to %s: %v (%d bytes), %d, %v", bind, ip, len(ip), port, err)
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
			if !errors.Is(err, errNoPrivateIP) {
				t.Errorf("bound to %s: %v", bind, err)
			}
		} else if ip.IsUnspecified() || ip.IsLoopback() || len(ip) != 16 || port != tr.GetAutoBindPort() {
			t.Errorf("bound to %s: %v (%d bytes), %d", bind, ip, len(ip), port)
		}
	}
}

func TestChooseAdvertised(t *testing.T) {
	any4 := sockets.Pair{Addr: netip.MustParseAddr("0.0.0.0"), Sends4: true, Sends6: true}
	only4 := sockets.Pair{Addr: netip.MustParseAddr("0.0.0.0"), Sends4: true}
	any6 := sockets.Pair{Addr: netip.MustParseAddr("::"), Sends4: true, Sends6: true}
	only6 := sockets.Pair{Addr: netip.MustParseAddr("::"), Sends6: true}
	const none = "no private IP address found, and explicit IP not provided"
	for _, tc := range []struct {
		name            string
		sockets         sockets.Pair
		private, public string // separated by spaces
		want            string
	}{
		{"first private IPv4", any4, "fd00::1 10.0.0.1 10.0.0.2", "192.88.99.1", "10.0.0.1"},
		{"loopback is not reachable", any4, "127.0.0.1 10.0.0.1", "", "10.0.0.1"},
		{"link-local is not reachable", any4, "169.254.0.1 fe80::1", "", none},
		{"private IPv6 rather than nothing", any4, "fe80::1 fd00::1", "", "fd00::1"},
		{"IPv6 is not served", only4, "fd00::1", "", none},
		{"public IPv4 is for the user to choose", any4, "", "198.18.0.1 2001:db8::1", none},
		{"nothing", any4, "", "", none},
		{"IPv6 bind means IPv6", any6, "10.0.0.1 fd00::1", "2001:db8::1", "fd00::1"},
		{"public IPv6 is normal", any6, "10.0.0.1 fe80::1 ::1", "2001:db8::1", "2001:db8::1"},
		{"private IPv4 rather than nothing", any6, "fe80::1 10.0.0.1", "198.18.0.1", "10.0.0.1"},
		{"IPv4 is not served", only6, "10.0.0.1", "198.18.0.1", none},
	} {
		parse := func(text string) (addrs []netip.Addr) {
			for field := range strings.FieldsSeq(text) {
				addrs = append(addrs, netip.MustParseAddr(field))
			}
			return addrs
		}
		addr, err := chooseAdvertised(tc.sockets, parse(tc.private), parse(tc.public))
		got := addr.String()
		if err != nil {
			got = err.Error()
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}

// Two clusters share a host. A member of the first cluster stops, and a node of the second gets its
// port. The first cluster still gossips to that port.
func TestClustersOnOneHostStayApartWhenAPortIsReused(t *testing.T) {
	a, b, other := start(t, loopback("a")), start(t, loopback("b")), start(t, loopback("x"))
	join(t, b, a)
	testkit.Await(t, "b to join", time.Millisecond, time.Minute, func() (any, bool) { return a.Members(), a.NumMembers() == 2 })
	c := loopback("y")
	c.BindPort = int(b.LocalNode().Port)
	b.Shutdown()
	successor := start(t, c)
	join(t, successor, other)
	if err := a.UpdateNode(time.Minute); err != nil {
		t.Fatal(err)
	}
	// The ack shows that the successor has read the gossip.
	testkit.Await(t, "an ack", time.Millisecond, time.Minute, func() (any, bool) {
		_, err := a.Ping("y", &net.UDPAddr{IP: successor.LocalNode().Addr, Port: c.BindPort})
		return err, err == nil
	})
	if find(successor, "a") != nil {
		t.Errorf("the members of the second cluster are %v", successor.Members())
	}
}
