package sockets

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// headStart is how long the dial from the bound address runs before a second dial starts. RFC 8305
// (Happy Eyeballs) gives IPv6 the same head start.
const headStart = 250 * time.Millisecond

// Dial opens a TCP connection to addr for a node that listens at bound, which may be invalid or
// unspecified.
//
// It uses bound as the source address, because firewalls and members know the node by that address.
// But addr may be unreachable from bound, for example if bound is on loopback or in another
// network. So if that dial fails or is slow, Dial also tries the source address that the system
// chooses.
func Dial(ctx context.Context, bound netip.Addr, addr string) (net.Conn, error) {
	return dial(ctx, bound, addr, func(syscall.RawConn) error { return nil })
}

// DialMarked returns a function like Dial whose connections announce size as their maximum segment
// size. With Marked, the other end can then tell whether the connection has passed a proxy. Use it
// only for connections that carry few bytes.
func DialMarked(size int) func(context.Context, netip.Addr, string) (net.Conn, error) {
	return func(ctx context.Context, bound netip.Addr, addr string) (net.Conn, error) {
		return dial(ctx, bound, addr, func(c syscall.RawConn) error { return mark(c, size) })
	}
}

func dial(ctx context.Context, bound netip.Addr, addr string, prepare func(syscall.RawConn) error) (net.Conn, error) {
	to, _ := netip.ParseAddrPort(addr) // invalid for a host name
	to = InZoneOf(bound, to)
	if to.IsValid() {
		addr = to.String()
	}
	system := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error { return prepare(c) }}
	plain := func(ctx context.Context) (net.Conn, error) { return system.DialContext(ctx, "tcp", addr) }
	if !bound.IsValid() || bound.IsUnspecified() || to.Addr() == bound {
		return plain(ctx)
	}
	source := sourceFor(to)
	if source == bound {
		return plain(ctx)
	}
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(bound, 0))}
	d.Control = func(network, addr string, c syscall.RawConn) error {
		return errors.Join(prepare(c), sharePorts(network, addr, c))
	}
	fromBound := func(ctx context.Context) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	if bound.IsLoopback() && source.IsLoopback() && bound.Is4() == source.Is4() {
		return fromBound(ctx) // a second dial from another loopback address would not help
	}
	return prefer(ctx, fromBound, plain)
}

type dialFunc func(context.Context) (net.Conn, error)

var errNotTried = errors.New("not tried")

// prefer races two dials, and returns the connection that is established first. The second dial
// starts after headStart, or as soon as the first fails. If the first is refused, which may
// indicate a crash, prefer returns that error unless the second succeeds within headStart. Both
// dials have ended when prefer returns.
func prefer(ctx context.Context, first, second dialFunc) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var other net.Conn
	otherErr := errNotTried
	failed := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-time.After(headStart):
		case <-failed:
		case <-ctx.Done():
			return
		}
		other, otherErr = second(ctx)
		if otherErr == nil {
			cancel()
		}
	}()
	conn, err := first(ctx)
	refused := Refused(err)
	if err == nil {
		cancel()
	} else {
		close(failed)
		if refused {
			defer time.AfterFunc(headStart, cancel).Stop()
		}
	}
	<-done
	otherErrApplies := otherErr != errNotTried && !refused
	switch {
	case err == nil && otherErr == nil:
		other.Close()
	case err != nil && (otherErr == nil || otherErrApplies):
		return other, otherErr
	}
	return conn, err
}
