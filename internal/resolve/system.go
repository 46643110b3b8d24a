package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Network is a transport in memory, on which the name of a node is a host name.
type Network interface {
	IPOfNode(name string) netip.Addr
}

type networkKey struct{}

// On returns a context for the look-ups of a node with that transport. If the transport is a
// Network, they ask no name server, unless the program has set net.DefaultResolver.Dial.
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

// system is a copy of net.DefaultResolver for one look-up. A shared Resolver passes one answer to
// all callers that ask for a name together, and that is fatal if they are in different bubbles.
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

// explain turns the failure of dialNothing into the answer that the name does not exist, and marks
// the timeouts that package net does not recognise.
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

// timedOutInLibc reports whether the C library's resolver has waited for a silent server. That
// resolver has one error for silence, SERVFAIL and a closed port, so the duration decides. The
// error depends on the last module in nsswitch.conf, and need not be marked as temporary.
func (s *system) timedOutInLibc(failure *net.DNSError) bool {
	fromLibc := failure.Server == "" // Go's own resolver names the server
	causeKnown := failure.IsNotFound || errors.Is(failure, context.Canceled)
	return fromLibc && !causeKnown && time.Since(s.began) >= shortestTimeout
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

func dialNothing(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// closeOnCancel ends a question when its look-up is cancelled. Package net would go on waiting for
// a silent server.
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

// closingOnce passes on only the first Close, which may be all that a program's connection allows.
// A net.PacketConn remains one, because that is how package net tells UDP from TCP.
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
// would belong to the bubble of the first look-up. PrepareForBubbles asks no name server.
func PrepareForBubbles() {
	ctx := context.Background()
	local := net.Resolver{PreferGo: true, Dial: dialNothing}
	local.LookupHost(ctx, "localhost")               // the locks of resolv.conf and nsswitch.conf
	local.LookupTXT(ctx, "localhost.")               // the former on Windows
	new(net.Resolver).LookupPort(ctx, "tcp", "http") // the limit on threads in the C library
}
