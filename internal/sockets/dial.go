package sockets

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// headStart is how long a dial from the bound address runs alone. RFC 8305 gives IPv6 as long.
const headStart = 250 * time.Millisecond

// Dial opens a TCP connection to addr for a node that listens at bound, which may be invalid or unspecified.
//
// The connection comes from bound, because firewalls and members know the node by that address. But bound may not
// reach addr, for example if it is on loopback or in another network. So if that dial fails or is slow, Dial also
// tries the address that the system chooses.
func Dial(ctx context.Context, bound netip.Addr, addr string) (net.Conn, error) {
	return dial(ctx, bound, addr, func(syscall.RawConn) error { return nil })
}

// DialMarked returns a Dial for a connection that carries few bytes, and whose other end wants to know whether it has passed a proxy: see Marked.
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
		return fromBound(ctx) // one loopback address reaches as far as another
	}
	return prefer(ctx, fromBound, plain)
}

type dialFunc func(context.Context) (net.Conn, error)

var errNotTried = errors.New("not tried")

// prefer returns the connection that is established first. The second dial begins after headStart, or when the first
// has failed. A refusal of the first dial may tell of a crash. So the second then has only headStart, and the
// refusal is the error. Both dials have ended when prefer returns.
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
