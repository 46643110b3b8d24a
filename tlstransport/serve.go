package tlstransport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wait"
)

// firstOfTLS is the first byte of a TLS handshake. One byte is enough to tell the kinds of
// connections apart: no stream of Config.Old begins with this byte, or with the first byte of
// hub.Magic.
const firstOfTLS = 0x16

var (
	errNoTLS = errors.New("the other end does not use TLS")
	errTLS   = errors.New("the other end uses TLS, and this node does not")
)

// acceptLoop accepts and serves connections until the Listener is closed.
func (t *Transport) acceptLoop() {
	var backoff wait.Backoff
	for {
		nc, err := t.conf.Listener.Accept()
		switch {
		case err == nil:
			backoff.Reset()
			t.start(nc)
		case t.hub.Running.Err() != nil || t.refusing.Load() || errors.Is(err, net.ErrClosed):
			return
		default:
			t.hub.Log().Write(logs.AcceptFailed, err)
			backoff.Wait(t.hub.Running)
		}
	}
}

// oldLoop forwards the packets and streams of Config.Old to this transport. Like a Memberlist, it
// keeps reading both channels until the Shutdown of Old has returned.
func (t *Transport) oldLoop() {
	packets := t.conf.Old.PacketCh()
	streams := t.conf.Old.StreamCh()
	for {
		select {
		case p, ok := <-packets:
			if !ok {
				packets = nil
			} else {
				t.hub.Deliver(p)
			}
		case nc, ok := <-streams:
			if !ok {
				streams = nil
			} else if nc != nil {
				t.start(nc)
			}
		case <-t.oldDown:
			return
		}
	}
}

// Serve takes a connection that the program has accepted, and returns when it is closed. If it is a
// *tls.Conn, its server must offer Protocol and ask for the client's certificate. Serve verifies
// that certificate by the Config, whatever the server has checked.
func (t *Transport) Serve(conn net.Conn) { <-t.start(conn).open.Done() }

// start serves a connection on a goroutine of its own.
func (t *Transport) start(nc net.Conn) *conn {
	c := t.newConn(nc, 2*keepAlive)
	inbound := t.hub.Arrive(nc.RemoteAddr())
	if !t.hub.Go(func() { t.serve(c, inbound) }) {
		inbound.Leave()
	}
	return c
}

func (t *Transport) serve(c *conn, inbound *hub.Guest) {
	defer inbound.Leave()
	stop := context.AfterFunc(inbound.Context, c.cancel)
	c.SetDeadline(time.Time{}) // an HTTP server may have set one
	switch kind, ok := t.handshake(c, inbound); {
	case ok && kind == hub.KindPackets:
		inbound.Receive(c)
	case ok && stop():
		t.hub.Offer(inbound.Context, c)
		return
	}
	c.Close()
}

// handshake performs the TLS handshake, if any, on an inbound connection, and answers the dialer's
// hello. kind says whether the connection carries packets or a stream. ok is false if it is
// refused.
func (t *Transport) handshake(c *conn, inbound *hub.Guest) (kind hub.Kind, ok bool) {
	var err error
	secure, _ := c.Conn.(*tls.Conn)
	if secure == nil {
		first := make([]byte, 1)
		_, err = io.ReadFull(c.raw, first)
		c.Conn = &peeked{c.raw, first}
		switch {
		case err != nil && inbound.Context.Err() == nil:
			return 0, false // closed before its first byte, as by a health check: not logged
		case err != nil:
		case first[0] == firstOfTLS && t.server == nil:
			err = errTLS
		case first[0] == firstOfTLS:
			secure = tls.Server(c.Conn, t.server)
			err = inbound.Pace()
		case first[0] != hub.Magic[0] && t.conf.Old != nil:
			return hub.KindStream, true
		case t.server != nil:
			err = errNoTLS
		}
	}
	var peer tls.ConnectionState
	if err == nil && secure != nil {
		err = secure.Handshake()
		c.Conn = secure
		peer = secure.ConnectionState()
	}
	if err != nil {
		inbound.Fail(err)
		return 0, false
	}
	return inbound.Greet(c, peer)
}
