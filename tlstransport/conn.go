package tlstransport

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// keepAlive is the idle time before the dialing end sends a TCP keepalive. The accepting end waits
// twice as long. With Go's default of 15 s, a large cluster would send more keepalives than pings.
const keepAlive = time.Minute

// conn is a connection that Shutdown closes.
type conn struct {
	net.Conn // the field raw, or a TLS connection on top of it

	raw    net.Conn
	open   context.Context // cancelled by Close and by Shutdown
	cancel context.CancelFunc
}

func (t *Transport) newConn(nc net.Conn, keepAlive time.Duration) *conn {
	c := &conn{Conn: nc, raw: nc}
	if secure, ok := nc.(*tls.Conn); ok {
		c.raw = secure.NetConn()
	}
	if tcp, ok := c.raw.(*net.TCPConn); ok {
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAlive})
	}
	c.open, c.cancel = context.WithCancel(t.hub.Running)
	context.AfterFunc(c.open, func() { c.raw.Close() })
	return c
}

// Close closes the raw connection without sending the TLS close_notify alert, because writing that
// can block for five seconds. The library detects a truncated message without the alert.
func (c *conn) Close() error {
	defer c.cancel()
	return c.raw.Close()
}

// peeked is a connection whose first byte has already been read. Read returns that byte again.
type peeked struct {
	net.Conn
	first []byte
}

func (p *peeked) Read(b []byte) (int, error) {
	if len(p.first) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.first)
	p.first = p.first[n:]
	return n, nil
}
