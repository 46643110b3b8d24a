package hub

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

// silent returns a Hub whose dials get no answer.
func silent(t *testing.T) *Hub {
	h := New(nil, func(ctx context.Context, _ string, _ *tls.Config) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	t.Cleanup(func() { h.Shutdown(func() error { return nil }) })
	return h
}

func TestQueuesAndLinksAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, packet := silent(t), make([]byte, 1024-packetCost)
		for i := range maxLinks + 10 {
			queued := 0
			for ; queued <= queueBytes; queued += 1024 {
				if _, err := h.Write(packet, memberlist.Address{Addr: fmt.Sprint(i)}); err != nil {
					break
				}
			}
			want := queueReserve
			if i < allQueueBytes/queueBytes {
				want = queueBytes
			}
			if queued != want {
				t.Fatalf("link %d took %d bytes, want %d", i, queued, want)
			}
		}
		h.links.mu.Lock()
		if n := len(h.links.byAddress); n != maxLinks {
			t.Errorf("%d links", n)
		}
		h.links.mu.Unlock()
		time.Sleep(HandshakeTimeout + redialDelay)
		synctest.Wait()
		if len(h.links.byAddress) > 0 || h.links.queued > 0 {
			t.Errorf("%d links and %d bytes are left", len(h.links.byAddress), h.links.queued)
		}
	})
}

// A non-member answers each hello with a lifetime of zero, and sends no receipt. So each packet to the non-member leaves
// a retired link that waits for the receipt.
func TestRetiredLinksAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int32
		h := New(nil, func(context.Context, string, *tls.Config) (net.Conn, error) {
			near, far := net.Pipe()
			open.Add(1)
			go func() {
				defer open.Add(-1)
				readHello(far)
				writeHeader(far, answer{}, "")
				io.Copy(io.Discard, far)
			}()
			return near, nil
		})
		defer h.Shutdown(func() error { return nil })
		for range maxLinks + 100 {
			h.Write([]byte("x"), memberlist.Address{Addr: "stranger"})
			synctest.Wait()
		}
		if n := open.Load(); n != maxLinks {
			t.Errorf("%d connections are open, want %d", n, maxLinks)
		}
		time.Sleep(receiptTimeout)
		synctest.Wait()
		if open.Load() > 0 || len(h.links.retired) > 0 {
			t.Errorf("%d connections and %d links are left", open.Load(), len(h.links.retired))
		}
	})
}

func TestFloodDisplacesOnlyItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := silent(t)
		arrive := func(ip string) *Guest { return h.Arrive(&net.TCPAddr{IP: net.ParseIP(ip)}) }
		member, first := arrive("fd00:1::1"), arrive("fd00:2::ffff")
		for i := range 2 * maxWaiting {
			arrive(fmt.Sprintf("fd00:2::%x", i))
		}
		if member.Context.Err() != nil || context.Cause(first.Context) != ErrCrowded {
			t.Errorf("the member: %v; the non-member: %v", member.Context.Err(), first.Context.Err())
		}
	})
}

func TestAdvertise(t *testing.T) {
	bound := netip.MustParseAddrPort("10.0.0.1:1")
	for _, tt := range []struct {
		bound netip.AddrPort
		ip    string
		port  int
		want  string // empty: an error
	}{
		{bound, "", 7946, "10.0.0.1 1"},
		{bound, "fd00::2", 0, "fd00::2 1"},
		{bound, "0.0.0.0", 2, ""},
		{bound, "10.0.0.2", 65536, ""},
		{netip.AddrPort{}, "10.0.0.2", 2, "10.0.0.2 2"},
		{netip.AddrPort{}, "", 2, ""},
	} {
		ip, port, err := silent(t).Advertise(tt.bound, tt.ip, tt.port)
		if (err != nil) != (tt.want == "") || err == nil && fmt.Sprint(ip, port) != tt.want {
			t.Errorf("%+v: got %v %d, %v", tt, ip, port, err)
		}
	}
}

func TestHostIsForgottenWithItsLastInboundConn(t *testing.T) {
	r, g := connSet{size: 1, byHost: map[netip.Addr]int{}}, new(Guest)
	r.add(g)
	r.remove(g)
	if len(r.byHost) > 0 {
		t.Errorf("connections by host = %v, want no entry after the last has ended", r.byHost)
	}
}

func TestLinkExpectsOneReceiptForEachBatch(t *testing.T) {
	conn, _ := net.Pipe()
	defer conn.Close()
	l := link{conn: conn, missing: 2}
	l.busy.Enter()
	for i, want := range []bool{true, true, false} {
		if l.countReceipts(1) != want {
			t.Errorf("receipt %d: expected is %v", i, !want)
		}
	}
}

// A dialer that has its answer writes its message, and reports success.
func TestAnsweredStreamIsNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := silent(t)
		host := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}
		greet := func(g *Guest) bool {
			near, far := net.Pipe()
			defer far.Close()
			go func() {
				writeHeader(near, hello{Kind: KindStream}, "")
				io.Copy(io.Discard, near)
			}()
			_, ok := g.Greet(far, tls.ConnectionState{})
			return ok
		}
		answered := h.Arrive(host)
		evicted := h.Arrive(host)
		time.Sleep(HandshakeTimeout - time.Second)
		if !greet(answered) {
			t.Fatal("the handshake has failed")
		}
		for range maxWaiting {
			defer h.Arrive(host).Leave()
		}
		if greet(evicted) {
			t.Error("an evicted connection was answered")
		}
		time.Sleep(2 * time.Second)
		if err := context.Cause(answered.Context); err != nil {
			t.Errorf("the answered stream has ended with %v, want it open", err)
		}
	})
}
