package hub

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/streamlimit"
)

// Guest is an inbound connection: one that another host has dialed.
type Guest struct {
	// Context ends when the transport must close the connection: its time is over, it is evicted
	// for a newer connection, or the Hub shuts down.
	Context context.Context

	hub    *Hub
	remote net.Addr
	host   netip.Addr
	cancel context.CancelCauseFunc
	timer  *time.Timer
	set    *connSet       // the set that holds g; inboundConns.mu guards it
	source netip.AddrPort // source of its packets: remote's host and the port in the hello

	isOffering atomic.Bool // g is counted in Hub.offering
}

// Arrive registers a new inbound connection, which has HandshakeTimeout to finish its handshake.
// The caller must call Leave.
func (h *Hub) Arrive(remote net.Addr) *Guest {
	g := &Guest{hub: h, remote: remote, host: streamlimit.HostOf(AddrPort(remote).Addr())}
	g.Context, g.cancel = context.WithCancelCause(h.Running)
	g.timer = time.AfterFunc(HandshakeTimeout, func() { g.cancel(os.ErrDeadlineExceeded) })
	h.inbound.move(g, &h.inbound.waiting)
	return g
}

// Known reports whether g's host already has an accepted connection for packets.
func (g *Guest) Known() bool {
	all := &g.hub.inbound
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.admitted.byHost[g.host] > 0
}

// Pace applies the rate limit for TLS handshakes. It returns ErrCrowded if g's host has begun too
// many handshakes without success.
func (g *Guest) Pace() error {
	if !g.Known() && !g.hub.inbound.allows(g.host) {
		return ErrCrowded
	}
	return nil
}

// Leave frees the connection's slot and ends Context.
func (g *Guest) Leave() {
	g.cancel(nil)
	g.timer.Stop()
	g.hub.inbound.move(g, nil)
	if g.isOffering.Swap(false) {
		g.hub.offering.Leave()
	}
}

// Fail counts and logs a handshake that has failed with err.
func (g *Guest) Fail(err error) {
	g.hub.report(g.remote, HandshakeError(cmp.Or(context.Cause(g.Context), err)))
}

// Greet reads the dialer's hello, verifies the certificate in peer, and sends the answer. The
// caller may use further data from conn only if ok is true. Greet counts and logs its own failures.
func (g *Guest) Greet(conn net.Conn, peer tls.ConnectionState) (kind Kind, ok bool) {
	h, valid := g.hub, maxAge
	hello, name, err := readHello(conn)
	if err == nil && h.trust != nil {
		valid, err = h.trust.check(name, peer, x509.ExtKeyUsageClientAuth)
	}
	if err != nil {
		g.Fail(err)
		if r, ok := errors.AsType[*refusal](err); ok {
			writeHeader(conn, answer{Result: r.result}, "")
			// Wait until the dialer closes, because QUIC would drop the unsent answer on Close.
			conn.Read(make([]byte, 1))
		}
		return 0, false
	}
	g.source = netip.AddrPortFrom(AddrPort(g.remote).Addr(), hello.Port)
	h.inbound.resetLimiter(g.host)
	h.links.retireStale(g.source.String(), hello.Process)
	valid = min(valid, maxAge-rand.N(maxAge/4)) // so that connections do not end together
	if hello.Kind == KindPackets {
		h.inbound.move(g, &h.inbound.admitted)
		g.timer.Reset(valid + Grace)
	} else {
		// After the answer, the dialer writes its message and reports success. So the handshake's
		// limits must end before that.
		h.inbound.move(g, nil)
		g.timer.Reset(HandshakeTimeout)
	}
	if err := context.Cause(g.Context); err != nil {
		g.Fail(err)
		return 0, false
	}
	if hello.Kind == KindStream {
		if !h.offering.Enter() {
			return 0, false
		}
		g.isOffering.Store(true)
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

// readPacket reads n bytes. It grows the buffer only as the bytes arrive, because without TLS a
// non-member can choose n.
func readPacket(r io.Reader, n int) (b []byte, err error) {
	const first = 2 << 10 // holds an ordinary packet
	for len(b) < n && err == nil {
		have := len(b)
		b = append(b, make([]byte, min(n-have, max(have, first)))...)
		_, err = io.ReadFull(r, b[have:])
	}
	return b, err
}

// Deliver passes a packet that arrived on this connection to the library.
func (g *Guest) Deliver(b []byte) {
	from := g.remote
	if g.source.IsValid() {
		from = net.UDPAddrFromAddrPort(g.source)
	}
	g.hub.Deliver(&memberlist.Packet{Buf: b, From: from, Timestamp: time.Now()})
}
