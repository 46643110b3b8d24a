package memberlisttest

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/swimguard/memberlist"
)

// firstEphemeral is the first port for the dialing end of a stream (RFC 6335).
const firstEphemeral = 49152

// DialTimeout is [Transport.DialAddressTimeout] for an address without a name.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream to a.Addr, which has the form "ip:port". It ignores
// a.Name. It blocks for one round trip, and longer while the link is cut or blocked in
// either direction or one of the two nodes is paused, or with [Faults.StreamLoss].
// A timeout of zero means no timeout; a negative one has already passed.
//
// The error is a *net.OpError. It wraps syscall.ECONNREFUSED if no node has the address, the node
// is shutting down after Leave, or its accept queue is full. It wraps os.ErrDeadlineExceeded after
// the timeout, and net.ErrClosed if this transport has been shut down. An address that cannot be
// parsed is an error too.
func (t *Transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	to, err := parseAddr(a.Addr)
	if err != nil {
		return nil, t.opError("dial", "tcp", netip.AddrPort{}, err)
	}
	var deadline time.Time
	if timeout != 0 {
		deadline = time.Now().Add(timeout)
	}

	n := t.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return t.dialNode(context.Background(), n.names[to], to, deadline)
}

// dialNode dials the address to, which belongs to the named node, and counts the attempt in the
// link's Stats. Network.mu is held. The caller must signal Network.changed when ctx ends.
func (t *Transport) dialNode(ctx context.Context, name string, to netip.AddrPort, deadline time.Time) (net.Conn, error) {
	out := t.network.link(t.name, name)
	out.stats.Dials++
	c, err := t.dial(ctx, out, to, deadline)
	if err != nil {
		out.stats.DialsFailed++
		return nil, t.opError("dial", "tcp", to, err)
	}
	return c, nil
}

// dial simulates the TCP handshake, which takes one round trip. Network.mu is held, except while
// dial waits.
func (t *Transport) dial(ctx context.Context, out *link, to netip.AddrPort, deadline time.Time) (*conn, error) {
	n := t.network
	back := n.link(out.to, out.from)
	if err := t.travel(ctx, out, deadline); err != nil {
		return nil, err
	}
	c, accepted := t.connect(to)
	if err := t.travel(ctx, back, deadline); err != nil {
		if accepted {
			c.close(time.Now())
		}
		return nil, err
	}
	if !accepted {
		return nil, errRefused
	}
	return c, nil
}

// travel waits until one handshake segment has crossed a link. If the link is blocked or loses the
// segment, the segment is sent again later. Network.mu is held, except while travel waits.
func (t *Transport) travel(ctx context.Context, l *link, deadline time.Time) error {
	network := t.network
	var due time.Time // when the segment arrives; zero if it is unsent or blocked
	lost := false     // if true, due is the time of the retransmission instead
	timeout := handshakeTimeout
	for {
		now := time.Now()
		blocked := network.topology.streamBlocked(l.from, l.to)
		switch {
		case t.closed:
			return net.ErrClosed
		case ctx.Err() != nil:
			return ctx.Err()
		case !deadline.IsZero() && !now.Before(deadline):
			return os.ErrDeadlineExceeded
		case blocked:
			due = time.Time{}
		case due.IsZero(), lost && !due.After(now):
			f := network.topology.on(l.from, l.to)
			due = l.arrival(now, &f, 0)
			lost = l.lost(&f, 1) > 0
			if lost {
				due = now.Add(timeout)
				timeout = backOff(timeout)
			}
		}
		if !blocked && !due.After(now) {
			return nil
		}
		network.await(&network.changed, earliest(deadline, due))
	}
}

// connect creates a stream to the node at the address to, and puts the far end into that node's
// accept queue. It returns false if no node accepts or the queue is full. Network.mu is held.
func (t *Transport) connect(to netip.AddrPort) (*conn, bool) {
	n := t.network
	server := n.live[to]
	if server == nil || server.refuses || t.closed {
		return nil, false
	}
	port := firstEphemeral + n.ports%(1<<16-firstEphemeral)
	n.ports++
	local := net.TCPAddrFromAddrPort(netip.AddrPortFrom(t.addr.Addr(), port))
	remote := net.TCPAddrFromAddrPort(to)
	out := &pipe{network: n, link: n.link(t.name, server.name), window: cmp.Or(t.window, streamWindow)}
	back := &pipe{network: n, link: n.link(server.name, t.name), window: cmp.Or(t.window, streamWindow)}
	near := &conn{network: n, owner: t, local: local, remote: remote, in: back, out: out}
	far := &conn{network: n, owner: server, local: remote, remote: local, in: out, out: back}
	select {
	case server.streams <- far:
	default:
		return nil, false
	}
	n.conns = append(n.conns, near, far)
	return near, true
}
