package memberlist_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestMockTransportAddresses(t *testing.T) {
	var n memberlist.MockNetwork
	for port := 1; port <= 3; port++ {
		tr := n.NewTransport(fmt.Sprint("node", port))
		ip, p, err := tr.FinalAdvertiseAddr("192.0.2.1", 7946)
		if err != nil {
			t.Errorf("transport %d: FinalAdvertiseAddr: %v", port, err)
		} else if len(ip) != 16 || ip.String() != "127.0.0.1" || p != port {
			t.Errorf("transport %d advertises %v (%d bytes), port %d; want 127.0.0.1 (16 bytes), port %d", port, ip, len(ip), p, port)
		}
		if a := nodetest.AddrOfMock(tr); a.Network() != "mock" || a.String() != fmt.Sprint("127.0.0.1:", port) {
			t.Errorf("address %s %s", a.Network(), a)
		}
	}
}

// receive returns the next packet of tr, which must be there already.
func receive(t *testing.T, tr memberlist.Transport) *memberlist.Packet {
	t.Helper()
	select {
	case p := <-tr.PacketCh():
		return p
	default:
		t.Fatal("no packet")
		return nil
	}
}

func TestMockTransportRoutesByNameThenAddress(t *testing.T) {
	var n memberlist.MockNetwork
	a, b, c := n.NewTransport("a"), n.NewTransport("b"), n.NewTransport("")
	for _, tc := range []struct {
		to   memberlist.Address
		want *memberlist.MockTransport
	}{
		{memberlist.Address{Addr: "127.0.0.1:2"}, b},
		{memberlist.Address{Addr: "127.0.0.1:3"}, c},
		{memberlist.Address{Addr: "127.0.0.1:1", Name: "b"}, b},
		{memberlist.Address{Name: "b"}, b},
		{memberlist.Address{Addr: "127.0.0.1:1"}, a},
	} {
		if _, err := a.WriteToAddress([]byte("hello"), tc.to); err != nil {
			t.Fatal(err)
		}
		p := receive(t, tc.want)
		if string(p.Buf) != "hello" {
			t.Errorf("to %v: packet = %q, want hello", tc.to, p.Buf)
		}
		if p.From.String() != "127.0.0.1:1" || p.From.Network() != "mock" {
			t.Errorf("to %v: sender = %s on the network %s, want 127.0.0.1:1 on mock", tc.to, p.From.String(), p.From.Network())
		}
		if p.Timestamp.IsZero() {
			t.Errorf("to %v: the packet has no timestamp", tc.to)
		}
	}
	if _, err := a.WriteTo([]byte("hello"), "127.0.0.1:3"); err != nil {
		t.Fatal(err)
	}
	receive(t, c)

	for to, want := range map[memberlist.Address]string{
		{Addr: "127.0.0.1:4"}:            "no route to {127.0.0.1:4 }",
		{Addr: "127.0.0.1:2", Name: "x"}: "no route to {127.0.0.1:2 x}",
		{}:                               "no route to { }",
	} {
		if _, err := a.WriteToAddress([]byte("hello"), to); err == nil || err.Error() != want {
			t.Errorf("write: %v, want %s", err, want)
		}
		if _, err := a.DialAddressTimeout(to, time.Second); err == nil || err.Error() != want {
			t.Errorf("dial: %v, want %s", err, want)
		}
	}

	newB := n.NewTransport("b")
	if _, err := a.WriteToAddress([]byte("hello"), memberlist.Address{Name: "b"}); err != nil {
		t.Fatal(err)
	}
	receive(t, newB)
	if _, err := a.WriteTo([]byte("hello"), "127.0.0.1:2"); err != nil {
		t.Fatal(err)
	}
	receive(t, b)
}

func TestMockTransportDeliversACopy(t *testing.T) {
	var n memberlist.MockNetwork
	a, b := n.NewTransport("a"), n.NewTransport("b")
	buf := []byte("hello")
	a.WriteTo(buf, mockAddress(b))
	clear(buf)
	if p := receive(t, b); string(p.Buf) != "hello" {
		t.Errorf("received %q", p.Buf)
	}
}

func TestMockTransportAcksBothWaysDoNotDeadlock(t *testing.T) {
	// R92: each node answers every packet from the goroutine that reads packets, and the
	// packets are many more than a queue holds.
	synctest.Test(t, func(t *testing.T) {
		var n memberlist.MockNetwork
		nodes := []*memberlist.MockTransport{n.NewTransport("a"), n.NewTransport("b")}
		stop := make(chan struct{})
		var readers sync.WaitGroup
		var finished atomic.Int32
		for i, node := range nodes {
			peer := mockAddress(nodes[1-i])
			readers.Go(func() {
				for acked := 0; acked < 10*mockQueue; acked++ {
					if acked < 2*mockQueue {
						node.WriteTo([]byte("ping"), peer)
					}
					select {
					case <-node.PacketCh():
						node.WriteTo([]byte("ack"), peer)
					case <-stop:
						return
					}
				}
				finished.Add(1)
			})
		}
		synctest.Wait()
		// The check comes before Shutdown, because Shutdown would end a deadlock.
		if n := finished.Load(); n != 2 {
			t.Errorf("%d of 2 readers have finished; the rest are blocked", n)
		}
		for _, node := range nodes {
			node.Shutdown()
		}
		close(stop)
		readers.Wait()
	})
}

func TestMockTransportStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n memberlist.MockNetwork
		a, b := n.NewTransport("a"), n.NewTransport("b")
		go func() {
			conn := <-b.StreamCh()
			io.Copy(conn, conn)
			conn.Close()
		}()
		conn, err := a.DialAddressTimeout(memberlist.Address{Name: "b"}, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		got := make([]byte, 5)
		conn.Write([]byte("hello"))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != "hello" {
			t.Errorf("read %q, %v", got, err)
		}
	})
}

func TestMockTransportDialTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n memberlist.MockNetwork
		a, b := n.NewTransport("a"), n.NewTransport("b")
		for _, timeout := range []time.Duration{time.Second, time.Hour, -time.Second} {
			start := time.Now()
			_, err := a.DialTimeout(mockAddress(b), timeout)
			var netErr net.Error
			if !errors.Is(err, os.ErrDeadlineExceeded) || !errors.As(err, &netErr) || !netErr.Timeout() {
				t.Errorf("timeout of %v: %v", timeout, err)
			}
			if took := time.Since(start); took != max(timeout, 0) {
				t.Errorf("timeout of %v: took %v", timeout, took)
			}
		}
	})
}

func TestMockTransportIngests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		testIngest(t, new(memberlist.MockNetwork).NewTransport("a"))
	})
}

// testIngest hands a transport packets and streams that it did not receive itself.
func testIngest(t *testing.T, tr nodetest.IngestingTransport) {
	from := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 7946}
	now := time.Now().Add(-time.Minute)
	for _, shouldClose := range []bool{true, false} {
		near, far := net.Pipe()
		defer near.Close()
		conn := &closingConn{streamConn: streamConn{r: near}}
		done := make(chan error)
		go func() { done <- tr.IngestPacket(conn, from, now, shouldClose) }()
		far.Write([]byte("hel"))
		far.Write([]byte("lo"))
		far.Close()
		p := <-tr.PacketCh()
		if string(p.Buf) != "hello" || p.From != from || !p.Timestamp.Equal(now) {
			t.Errorf("ingested %+v", p)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		if conn.closed != shouldClose {
			t.Errorf("shouldClose %v, closed %v", shouldClose, conn.closed)
		}
	}

	for _, tc := range []struct {
		r    io.Reader
		want string
	}{
		{bytes.NewReader(nil), "packet too short (0 bytes) from=192.0.2.7:7946"},
		{iotest.ErrReader(errors.New("broken")), "failed to read packet: broken"},
		{io.LimitReader(zeros{}, ingestMax+1), "packet too long (over 20971520 bytes) from=192.0.2.7:7946"},
	} {
		conn := &closingConn{streamConn: streamConn{r: tc.r}}
		if err := tr.IngestPacket(conn, from, now, true); err == nil || err.Error() != tc.want || !conn.closed {
			t.Errorf("error %v, closed %v; want %s", err, conn.closed, tc.want)
		}
	}
	go func() {
		if err := tr.IngestPacket(&streamConn{r: io.LimitReader(zeros{}, ingestMax)}, from, now, false); err != nil {
			t.Error(err)
		}
	}()
	if p := <-tr.PacketCh(); len(p.Buf) != ingestMax {
		t.Errorf("%d bytes ingested, want %d", len(p.Buf), ingestMax)
	}

	near, far := net.Pipe()
	defer near.Close()
	done := make(chan error)
	go func() { done <- tr.IngestStream(far) }()
	if conn := <-tr.StreamCh(); conn != far {
		t.Errorf("ingested stream is %v", conn)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

type closingConn struct {
	streamConn
	closed bool
}

func (c *closingConn) Close() error { c.closed = true; return nil }

// mockAddress returns the address at which others reach tr.
func mockAddress(tr *memberlist.MockTransport) string {
	ip, port, _ := tr.FinalAdvertiseAddr("", 0)
	return net.JoinHostPort(ip.String(), strconv.Itoa(port))
}

// mockQueue is how many packets the channel of a MockTransport holds.
const mockQueue = 1024

// ingestMax is the length of the longest packet that is ingested.
const ingestMax = 20 << 20
