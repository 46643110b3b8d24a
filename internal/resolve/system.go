package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Network is an in-memory transport, on which node names serve as host names.
type Network interface {
	IPOfNode(name string) netip.Addr
}

type networkKey struct{}

// On returns the context for the look-ups of a node that uses transport. If the transport is a
// Network, the look-ups contact no name server, unless the program has set
// net.DefaultResolver.Dial.
func On(ctx context.Context, transport any) context.Context {
	if network, ok := transport.(Network); ok {
		return context.WithValue(ctx, networkKey{}, network)
	}
	return ctx
}

// LookupNetIP is net.DefaultResolver.LookupNetIP for code that may run in a synctest bubble.
func LookupNetIP(ctx context.Context, family, host string) ([]netip.Addr, error) {
	s := systemOf(ctx)
	if ip := s.ipOfNode(host); ip.IsValid() {
		return []netip.Addr{ip}, nil
	}
	ips, err := s.LookupNetIP(ctx, family, host)
	return ips, s.explain(host, err)
}

// LookupHost is like LookupNetIP, but returns text, which keeps the zones of IPv6 addresses.
func LookupHost(ctx context.Context, host string) ([]string, error) {
	s := systemOf(ctx)
	if ip := s.ipOfNode(host); ip.IsValid() {
		return []string{ip.String()}, nil
	}
	ips, err := s.LookupHost(ctx, host)
	return ips, s.explain(host, err)
}

// LookupSRV is like LookupNetIP, for SRV records.
func LookupSRV(ctx context.Context, name string) ([]*net.SRV, error) {
	s := systemOf(ctx)
	_, records, err := s.LookupSRV(ctx, "", "", name)
	return records, s.explain(name, err)
}

// system is a private copy of net.DefaultResolver for one look-up. A shared Resolver merges
// concurrent look-ups of the same name, which is a fatal error if the callers are in different
// synctest bubbles.
type system struct {
	net.Resolver
	network Network // replaces the name servers, unless nil
	began   time.Time
}

func systemOf(ctx context.Context) *system {
	s := &system{began: time.Now()}
	if shared := net.DefaultResolver; shared != nil {
		s.PreferGo = shared.PreferGo
		s.StrictErrors = shared.StrictErrors
		s.Dial = shared.Dial
	}
	network, inMemory := ctx.Value(networkKey{}).(Network)
	switch {
	case s.Dial != nil:
		s.Dial = closeOnCancel(s.Dial)
	case inMemory:
		s.network = network
		s.PreferGo = true
		s.Dial = dialNothing
	default:
		s.Dial = closeOnCancel(new(net.Dialer).DialContext)
	}
	return s
}

func (s *system) ipOfNode(name string) netip.Addr {
	if s.network == nil {
		return netip.Addr{}
	}
	return s.network.IPOfNode(name)
}

// explain adjusts the error of a look-up. On a Network, any failure becomes "no such host". A
// timeout in the C library, which package net does not recognise, is marked as a timeout.
func (s *system) explain(name string, err error) error {
	if err != nil && s.network != nil {
		return &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	if failure, ok := err.(*net.DNSError); ok && s.timedOutInLibc(failure) {
		failure.IsTimeout = true
	}
	return err
}

// shortestTimeout is a little under a second, the shortest timeout that resolv.conf can set.
const shortestTimeout = 900 * time.Millisecond

// timedOutInLibc reports whether failure is a timeout of the C library's resolver. That resolver
// returns the same error for a timeout, SERVFAIL and a closed port, so only the elapsed time tells
// them apart. The error depends on the last module in nsswitch.conf, and is not always marked as
// temporary.
func (s *system) timedOutInLibc(failure *net.DNSError) bool {
	fromLibc := failure.Server == "" // Go's own resolver names the server
	causeKnown := failure.IsNotFound || errors.Is(failure, context.Canceled)
	return fromLibc && !causeKnown && time.Since(s.began) >= shortestTimeout
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

func dialNothing(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// closeOnCancel wraps dial so that cancelling a look-up closes its connection. Otherwise package
// net would keep waiting for a server that does not answer.
func closeOnCancel(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		conn = closingOnce(conn)
		context.AfterFunc(ctx, func() {
			if errors.Is(ctx.Err(), context.Canceled) { // a deadline must be reported as a timeout
				conn.Close()
			}
		})
		return conn, nil
	}
}

// closingOnce wraps conn so that only the first Close reaches it, because a connection from the
// program's dialer may not allow a second. The wrapper of a net.PacketConn is a net.PacketConn too,
// because package net uses that to tell UDP from TCP.
func closingOnce(conn net.Conn) net.Conn {
	once := &onceConn{Conn: conn, close: sync.OnceValue(conn.Close)}
	if packets, ok := conn.(net.PacketConn); ok {
		return oncePacketConn{once, packets}
	}
	return once
}

type onceConn struct {
	net.Conn
	close func() error
}

func (c *onceConn) Close() error { return c.close() }

type oncePacketConn struct {
	net.Conn
	packets net.PacketConn
}

func (c oncePacketConn) ReadFrom(b []byte) (int, net.Addr, error) { return c.packets.ReadFrom(b) }

func (c oncePacketConn) WriteTo(b []byte, to net.Addr) (int, error) { return c.packets.WriteTo(b, to) }

// PrepareForBubbles makes package net create the channels that all look-ups share. Otherwise they
// would belong to the synctest bubble of the first look-up. It contacts no name server.
func PrepareForBubbles() {
	ctx := context.Background()
	local := net.Resolver{PreferGo: true, Dial: dialNothing}
	local.LookupHost(ctx, "localhost")               // the locks of resolv.conf and nsswitch.conf
	local.LookupTXT(ctx, "localhost.")               // the resolv.conf lock on Windows
	new(net.Resolver).LookupPort(ctx, "tcp", "http") // the limit on threads in the C library
}
