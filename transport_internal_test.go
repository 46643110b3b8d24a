package memberlist

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
)

// streamConn is a stream that reads from r and records each Write.
type streamConn struct {
	net.Conn // nil, so that all other methods panic
	r        io.Reader
	writes   [][]byte
	err      error // of Write
}

func (c *streamConn) Read(b []byte) (int, error) { return c.r.Read(b) }

func (c *streamConn) Write(b []byte) (int, error) {
	c.writes = append(c.writes, bytes.Clone(b))
	return len(b), c.err
}

// X22: tests of programs expect each packet to arrive, even if they read it late.
func TestMockTransportKeepsAllUnreadPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n MockNetwork
		a, b := n.NewTransport("a"), n.NewTransport("b")
		for round := range 2 {
			for i := range 5 * mockQueue {
				if _, err := a.WriteTo([]byte{byte(i)}, b.addr.String()); err != nil {
					t.Fatal(err)
				}
			}
			for i := range 5 * mockQueue {
				if p := <-b.PacketCh(); p.Buf[0] != byte(i) {
					t.Fatalf("round %d: packet %d holds %d", round, i, p.Buf[0])
				}
			}
			synctest.Wait()
		}
		for range mockQueue {
			a.WriteTo(nil, b.addr.String())
		}
		large := make([]byte, 1<<20)
		for range mockBacklog/len(large) + 5 {
			a.WriteTo(large, b.addr.String())
		}
		synctest.Wait()
		if got, want := len(b.backlog), mockBacklog/len(large); got != want {
			t.Errorf("%d packets in the backlog, want %d", got, want)
		}
		b.Shutdown() // ends the goroutine that holds the backlog
	})
}

func TestMockTransportShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n MockNetwork
		a, b := n.NewTransport("a"), n.NewTransport("b")
		toB := b.addr.String()
		a.WriteTo([]byte("unread"), toB)

		errs := make(chan error, 2)
		go func() {
			_, err := a.DialTimeout(toB, 0)
			errs <- err
		}()
		near, far := net.Pipe()
		go func() { errs <- b.IngestStream(near) }()
		synctest.Wait()
		for range 2 {
			if err := b.Shutdown(); err != nil {
				t.Error(err)
			}
		}
		for range 2 {
			if err := <-errs; !errors.Is(err, net.ErrClosed) {
				t.Errorf("what waited for the peer ended with %v", err)
			}
		}
		if _, err := far.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("ingested stream was not closed: %v", err)
		}
		if len(b.packets) != 0 {
			t.Errorf("%d packets kept", len(b.packets))
		}

		for range 2 * mockQueue {
			if _, err := a.WriteTo([]byte("late"), toB); err != nil {
				t.Fatalf("write to peer that was shut down: %v", err)
			}
		}
		if kept := len(b.packets) + len(b.backlog); kept != 0 {
			t.Errorf("%d late packets kept", kept)
		}
		if _, err := a.DialTimeout(toB, time.Second); !errors.Is(err, net.ErrClosed) {
			t.Errorf("dial to peer that was shut down: %v", err)
		}
		if _, err := b.WriteTo([]byte("late"), a.addr.String()); !errors.Is(err, net.ErrClosed) {
			t.Errorf("write after Shutdown: %v", err)
		}
		if _, err := b.DialTimeout(a.addr.String(), time.Second); !errors.Is(err, net.ErrClosed) {
			t.Errorf("dial after Shutdown: %v", err)
		}
		if err := b.IngestPacket(&streamConn{r: bytes.NewReader([]byte("x"))}, &a.addr, time.Now(), false); !errors.Is(err, net.ErrClosed) {
			t.Errorf("ingest after Shutdown: %v", err)
		}
		near, far = net.Pipe()
		if err := b.IngestStream(near); !errors.Is(err, net.ErrClosed) {
			t.Errorf("ingest after Shutdown: %v", err)
		}
		if _, err := far.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("stream ingested after Shutdown was not closed: %v", err)
		}
	})
}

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

func hasIPv6() bool {
	l, err := net.Listen("tcp", "[::1]:0")
	if err == nil {
		l.Close()
	}
	return err == nil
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

// udpAddr returns the address at which socket i of tr receives packets.
func udpAddr(tr *NetTransport, i int) netip.AddrPort {
	return tr.sockets[i].UDP.LocalAddr().(*net.UDPAddr).AddrPort()
}

func TestNetTransportSendsInTheFamilyOfTheDestination(t *testing.T) {
	// The first socket is for IPv4, the second for IPv6. A packet to each arrives from
	// the socket of the same family.
	if !hasIPv6() {
		t.Skip("this machine has no IPv6")
	}
	tr := newTestTransport(t, "127.0.0.1", "::1")
	for i := range tr.sockets {
		to := udpAddr(tr, i)
		if err := tr.writeAddrPort([]byte("hello"), to); err != nil {
			t.Fatal(err)
		}
		if p := <-tr.PacketCh(); p.From.String() != to.String() {
			t.Errorf("packet to %v came from %v", to, p.From)
		}
	}
	mapped := netip.AddrPortFrom(netip.AddrFrom16(udpAddr(tr, 0).Addr().As16()), udpAddr(tr, 0).Port())
	if err := tr.writeAddrPort([]byte("hello"), mapped); err != nil {
		t.Errorf("IPv4 address in IPv6 form: %v", err)
	}
	<-tr.PacketCh()
}

func TestNetTransportOnAllInterfacesServesIPv4(t *testing.T) {
	binds := []string{"0.0.0.0"}
	if hasIPv6() {
		binds = append(binds, "::")
	}
	for _, bind := range binds {
		tr := newTestTransport(t, bind)
		to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(tr.GetAutoBindPort()))
		if err := tr.writeAddrPort([]byte("hello"), to); err != nil {
			t.Fatalf("bound to %s: %v", bind, err)
		}
		p := <-tr.PacketCh()
		if from := p.From.(*net.UDPAddr); from.AddrPort() != to || len(from.IP) != 4 {
			t.Errorf("bound to %s: packet from %v with %d bytes of address, want %v", bind, from, len(from.IP), to)
		}
	}
}

func TestNetTransportResolves(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	port := strconv.Itoa(tr.GetAutoBindPort())
	for _, host := range []string{"127.0.0.1:", "localhost:", "[::ffff:127.0.0.1]:"} {
		if _, err := tr.WriteTo([]byte(host), host+port); err != nil {
			t.Errorf("%s: %v", host, err)
		} else if p := <-tr.PacketCh(); string(p.Buf) != host {
			t.Errorf("%s: received %q", host, p.Buf)
		}
	}
	for addr, want := range map[string]string{
		"":                "missing port in address",
		"127.0.0.1":       "missing port in address",
		"::1":             "too many colons in address",
		":7946":           `missing host in address ":7946"`,
		"localhost:http":  `invalid port in address "localhost:http"`,
		"localhost:65536": `invalid port in address "localhost:65536"`,
		"localhost:-1":    `invalid port in address "localhost:-1"`,
		"[::1]:7946":      "no socket of the address family is bound",
		"?010203:1":       `failed to resolve "?010203"`, // the text of a net.IP of 3 bytes
	} {
		if _, err := tr.WriteTo([]byte("x"), addr); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", addr, err, want)
		}
	}
	if err := tr.writeAddrPort([]byte("x"), netip.AddrPort{}); !errors.Is(err, errNoAddress) {
		t.Errorf("no address: %v", err)
	}
	if err := tr.writeAddrPort([]byte("x"), netip.MustParseAddrPort("[::1]:1")); !errors.Is(err, errNoSocket) {
		t.Errorf("IPv6 without a socket for it: %v", err)
	}
}

func TestNetTransportIgnoresEmptyDatagrams(t *testing.T) {
	tr, lines := newLoggedTransport(t)
	to := udpAddr(tr, 0)
	for _, text := range []string{"", "after it"} {
		if err := tr.writeAddrPort([]byte(text), to); err != nil {
			t.Fatal(err)
		}
	}
	if p := <-tr.PacketCh(); string(p.Buf) != "after it" {
		t.Errorf("received %q", p.Buf)
	}
	if line := <-lines; line != "[INFO] memberlist: UDP packet too short (0 bytes) from="+to.String()+"\n" {
		t.Errorf("logged %q", line)
	}
}

func TestNetTransportRecoversFromReadErrors(t *testing.T) {
	tr, lines := newLoggedTransport(t)
	conn := tr.sockets[0].UDP
	conn.SetReadDeadline(time.Unix(1, 0)) // makes reads fail
	if line := <-lines; !strings.HasPrefix(line, "[ERR] memberlist: failed to read UDP packet: ") {
		t.Errorf("logged %q", line)
	}
	conn.SetReadDeadline(time.Time{})
	if err := tr.writeAddrPort([]byte("hello"), udpAddr(tr, 0)); err != nil {
		t.Fatal(err)
	}
	if p := <-tr.PacketCh(); string(p.Buf) != "hello" {
		t.Errorf("received %q", p.Buf)
	}
}

func TestPacketsOnTheChannelShareNothing(t *testing.T) {
	a, b, c := newTestTransport(t, "127.0.0.1"), newTestTransport(t, "127.0.0.1"), newTestTransport(t, "127.0.0.1")
	var kept [2]*Packet
	for i, from := range []*NetTransport{a, b} {
		if err := from.writeAddrPort([]byte{byte(i)}, udpAddr(c, 0)); err != nil {
			t.Fatal(err)
		}
		kept[i] = <-c.PacketCh()
	}
	for i, from := range []*NetTransport{a, b} {
		if p := kept[i]; !bytes.Equal(p.Buf, []byte{byte(i)}) || p.From.String() != udpAddr(from, 0).String() {
			t.Errorf("packet %d is now %v from %v", i, p.Buf, p.From)
		}
	}
}

func TestUDPPacketHasTheSendersAddress(t *testing.T) {
	for _, text := range []string{"192.0.2.1:7946", "[2001:db8::1]:7946", "[fe80::1%eth0]:7946"} {
		from := netip.MustParseAddrPort(text)
		if got := new(udpPacket).fill([]byte("x"), from, time.Now()).From.String(); got != text {
			t.Errorf("from %s, want %s", got, text)
		}
	}
	mapped := netip.MustParseAddrPort("[::ffff:192.0.2.1]:7946")
	if got := new(udpPacket).fill([]byte("x"), mapped, time.Now()).From.(*net.UDPAddr); len(got.IP) != 4 || got.String() != "192.0.2.1:7946" {
		t.Errorf("from %s with %d bytes of address", got, len(got.IP))
	}
}

func TestPacketsCostNoAllocation(t *testing.T) {
	tr := newTestTransport(t, "127.0.0.1")
	to, buf := udpAddr(tr, 0), make([]byte, 1400)
	arrived := make(chan struct{})
	tr.deliverTo(func(*Packet) { arrived <- struct{}{} })
	allocs := testing.AllocsPerRun(1000, func() {
		if err := tr.writeAddrPort(buf, to); err != nil {
			t.Fatal(err)
		}
		<-arrived
	})
	if allocs != 0 {
		t.Errorf("%v allocations to send and receive a packet", allocs)
	}
}

func BenchmarkNetTransportPacket(b *testing.B) {
	tr := newTestTransport(b, "127.0.0.1")
	to, buf := udpAddr(tr, 0), make([]byte, 1400)
	arrived := make(chan struct{})
	tr.deliverTo(func(*Packet) { arrived <- struct{}{} })
	b.SetBytes(int64(len(buf)))
	b.ReportAllocs()
	for b.Loop() {
		if err := tr.writeAddrPort(buf, to); err != nil {
			b.Fatal(err)
		}
		<-arrived
	}
}

func TestHostWithoutAnAddressAdvertisesLoopback(t *testing.T) {
	for text, fails := range map[string]bool{"0.0.0.0": true, "": false, "::": false, "web-1": false} {
		var lines strings.Builder
		tr := &NetTransport{bindText: text, sockets: []sockets.Pair{{Sends4: true}}, log: newLogger(&Config{LogOutput: &lines})}
		addr, err := tr.loopbackOr(errNoPrivateIP)
		if warns := strings.Contains(lines.String(), "advertises 127.0.0.1"); (err != nil) != fails || addr.IsLoopback() == fails || warns == fails {
			t.Errorf("%q: %v, %v, log %q", text, addr, err, &lines)
		}
	}
}

func TestStreamIsMarkedOnlyOnRequest(t *testing.T) {
	own, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	defer own.Shutdown()
	to := &swim.Node{Addr: net.IP{127, 0, 0, 1}, Port: uint16(own.GetAutoBindPort())}
	for _, mark := range []int{0, sockets.Mark} {
		conn, err := streamTransport(own).Dial(to.Endpoint(), mark, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		marked, known := sockets.Marked(conn.(*net.TCPConn))
		conn.Close()
		if !known {
			t.Skip("this system does not report the segment size")
		}
		if marked != (mark != 0) {
			t.Errorf("mark %d: marked %v", mark, marked)
		}
	}
}
