package hub

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/streamlimit"
)

// Guest is a connection that another host has dialed.
type Guest struct {
	// Context ends when the transport must close the connection: its time is over, another
	// connection needs its place, or the Hub shuts down.
	Context context.Context

	hub    *Hub
	remote net.Addr
	host   netip.Addr
	cancel context.CancelCauseFunc
	timer  *time.Timer
	set    *connSet       // guests.mu guards it
	source netip.AddrPort // of its packets: the host of remote, and the port in the hello
}

// Arrive gives a new connection a place, and HandshakeTimeout. The caller must call Leave.
func (h *Hub) Arrive(remote net.Addr) *Guest {
	g := &Guest{hub: h, remote: remote, host: streamlimit.HostOf(AddrPort(remote).Addr())}
	g.Context, g.cancel = context.WithCancelCause(h.Running)
	g.timer = time.AfterFunc(HandshakeTimeout, func() { g.cancel(os.ErrDeadlineExceeded) })
	h.inbound.move(g, &h.inbound.waiting)
	return g
}

// Known reports whether a connection for packets from the same host has been admitted.
func (g *Guest) Known() bool {
	all := &g.hub.inbound
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.admitted.byHost[g.host] > 0
}

// Pace counts a TLS handshake. It returns ErrCrowded if the host has begun too many without success.
func (g *Guest) Pace() error {
	if !g.Known() && !g.hub.inbound.allows(g.host) {
		return ErrCrowded
	}
	return nil
}

// Leave gives the place back, and ends Context.
func (g *Guest) Leave() {
	g.cancel(nil)
	g.timer.Stop()
	g.hub.inbound.move(g, nil)
}

// Fail counts and logs that err has ended the handshake.
func (g *Guest) Fail(err error) {
	g.hub.report(g.remote, HandshakeError(cmp.Or(context.Cause(g.Context), err)))
}

// Greet reads the hello, verifies the certificate in peer, and answers. Nothing else that the
// connection brings may be used unless ok is true. Greet reports its failures.
func (g *Guest) Greet(conn net.Conn, peer tls.ConnectionState) (kind Kind, ok bool) {
	h, valid := g.hub, maxAge
	hello, name, err := readHello(conn)
	if err == nil && h.trust != nil {
		valid, err = h.trust.check(name, peer, x509.ExtKeyUsageClientAuth)
	}
	if err != nil {
		g.Fail(err)
		if r, ok := backport.AsType[*refusal](err); ok {
			writeHeader(conn, answer{Result: r.result}, "")
			conn.Read(make([]byte, 1)) // until the dialer closes, because QUIC sends nothing after Close
		}
		return 0, false
	}
	g.source = netip.AddrPortFrom(AddrPort(g.remote).Addr(), hello.Port)
	h.inbound.resetLimiter(g.host)
	h.links.retireStale(g.source.String(), hello.Process)
	valid = min(valid, maxAge-rand.N(maxAge/4)) // so that not all connections end at the same time
	if hello.Kind == KindPackets {
		h.inbound.move(g, &h.inbound.admitted)
		g.timer.Reset(valid + Grace)
	}
	return hello.Kind, writeHeader(conn, answer{accepted, h.process, seconds(valid)}, "") == nil
}

// Receive delivers the packets that link.send writes, until the connection ends or is idle.
func (g *Guest) Receive(conn net.Conn) {
	r := bufio.NewReaderSize(conn, 512)
	length := make([]byte, 2)
	receipt := []byte{0}
	for {
		if r.Buffered() == 0 {
			conn.SetDeadline(time.Now().Add(IdleTimeout + Grace))
		}
		_, err := io.ReadFull(r, length)
		if err != nil {
			break
		}
		var b []byte
		if n := int(binary.BigEndian.Uint16(length)); n == 0 {
			_, err = conn.Write(receipt)
		} else {
			b, err = readPacket(r, n)
			if err == nil {
				g.Deliver(b)
			}
		}
		if err != nil {
			break
		}
	}
	if context.Cause(g.Context) == ErrCrowded {
		g.Fail(ErrCrowded)
	}
}

// readPacket reads n bytes. Its memory grows with the bytes that have arrived, because without TLS a non-member chooses n.
func readPacket(r io.Reader, n int) (b []byte, err error) {
	const first = 2 << 10 // holds an ordinary packet
	for len(b) < n && err == nil {
		have := len(b)
		b = append(b, make([]byte, min(n-have, max(have, first)))...)
		_, err = io.ReadFull(r, b[have:])
	}
	return b, err
}

// Deliver gives a packet of this guest to the library.
func (g *Guest) Deliver(b []byte) {
	from := g.remote
	if g.source.IsValid() {
		from = net.UDPAddrFromAddrPort(g.source)
	}
	g.hub.Deliver(&memberlist.Packet{Buf: b, From: from, Timestamp: time.Now()})
}
