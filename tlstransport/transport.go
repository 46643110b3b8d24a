package tlstransport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/sockets"
)

// Transport is a memberlist.NodeAwareTransport, whose methods are for the Memberlist: set it as
// [memberlist.Config.Transport], and the node also shuts it down. It has one connection for the
// packets to each member, and one for each stream. All methods may be called from any goroutine.
//
// The first packet on a new connection waits three round trips, so about two pings an hour to each
// member look slow.
type Transport struct {
	refuser

	conf   Config
	hub    *hub.Hub
	server *tls.Config    // nil if Plain
	bound  netip.AddrPort // invalid without a Listener

	refusing      atomic.Bool   // the refuser has closed the Listener
	closeListener func() error  // may be called twice, and without a Listener
	oldDown       chan struct{} // closed when Old has shut down
}

type refuser = sockets.Refuser

var _ memberlist.NodeAwareTransport = (*Transport)(nil)

// New starts a transport. It refuses a TLS configuration that would admit non-members. After an
// error, Listener and Old still belong to the caller.
func New(conf Config) (*Transport, error) {
	t := &Transport{conf: conf, oldDown: make(chan struct{})}
	var trust *hub.Trust
	var err error
	files := hub.Files{Cert: conf.CertFile, Key: conf.KeyFile, CA: conf.CAFile}
	hasTLS := conf.TLS != nil || files != hub.Files{}
	switch {
	case conf.Plain == hasTLS:
		err = errors.New("set either Config.TLS or Config.Plain; CertFile, KeyFile and CAFile count as TLS")
	case conf.Plain && conf.Verify != nil:
		err = errors.New("Config.Verify needs Config.TLS")
	case conf.SendOld != nil && conf.Old == nil:
		err = errors.New("Config.SendOld needs Config.Old")
	case !conf.Plain:
		trust, err = hub.NewTrustWithFiles(files, conf.TLS, conf.Verify)
	}
	if err != nil {
		return nil, fmt.Errorf("tlstransport: %w", err)
	}
	if trust != nil {
		t.server = trust.Server()
	}
	t.hub = hub.New(trust, t.dial)
	t.refuser = func(ctx context.Context) bool {
		t.refusing.Store(true)
		t.closeListener() // Shutdown reports the error
		return t.hub.RefuseStreams(ctx)
	}
	t.closeListener = func() error { return nil }
	if conf.Listener != nil {
		t.closeListener = sync.OnceValue(conf.Listener.Close)
		t.bound = sockets.Zoned(hub.AddrPort(conf.Listener.Addr()))
		t.hub.Go(t.acceptLoop)
	}
	if conf.Old != nil {
		t.hub.Go(t.oldLoop)
	}
	return t, nil
}

// Attach is for memberlist.Create, which passes the node's name, log and metrics. A type that wraps
// a Transport should embed it. Otherwise refused connections are logged to standard error.
func (t *Transport) Attach(name string, log *logs.Logger, meter *meter.Meter) (keepsNonMembersOut bool) {
	t.hub.Attach(name, log, meter)
	if t.server != nil && t.conf.Old != nil {
		log.Write(logs.OldTransport)
	}
	return t.server != nil && t.conf.Old == nil
}

// FinalAdvertiseAddr returns ip and port or, if ip is empty, the address of the Listener. For a
// Listener on all interfaces that is a private address of this host. Without a Listener, Old
// decides.
func (t *Transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if t.conf.Listener != nil || t.conf.Old == nil {
		return t.hub.Advertise(t.bound, ip, port)
	}
	addr, port, err := t.conf.Old.FinalAdvertiseAddr(ip, port)
	t.hub.SetPort(port)
	return addr, port, err
}

// PacketCh returns the channel on which packets arrive. The source of a packet is the host that
// its connection comes from, with the port that the sender advertises.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.hub.Packets }

// StreamCh returns the channel on which streams arrive.
func (t *Transport) StreamCh() <-chan net.Conn { return t.hub.Streams }

// WriteTo is WriteToAddress without a name.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress queues a packet of up to 65,535 bytes, and does not wait for the connection. It
// fails if the queue is full, and for a second after a failed dial.
func (t *Transport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if !t.sendsOld() {
		return t.hub.Write(b, to)
	}
	if old, ok := t.conf.Old.(memberlist.NodeAwareTransport); ok {
		return old.WriteToAddress(b, to)
	}
	return t.conf.Old.WriteTo(b, to.Addr)
}

// DialTimeout is DialAddressTimeout without a name.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream, and returns when both ends have accepted each other.
func (t *Transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if !t.sendsOld() {
		ctx, cancel := t.hub.Within(timeout)
		defer cancel()
		return t.hub.Connect(ctx, to)
	}
	if old, ok := t.conf.Old.(memberlist.NodeAwareTransport); ok {
		return old.DialAddressTimeout(to, timeout)
	}
	return t.conf.Old.DialTimeout(to.Addr, timeout)
}

func (t *Transport) sendsOld() bool { return t.conf.SendOld != nil && t.conf.SendOld() }

// dial implements hub.Dialer. Its error keeps the TCP error, because crash detection needs to
// recognize a refused connection.
func (t *Transport) dial(ctx context.Context, addr string, conf *tls.Config) (net.Conn, error) {
	var raw net.Conn
	var err error
	if t.conf.Dial != nil {
		raw, err = t.conf.Dial(ctx, "tcp", addr)
	} else {
		raw, err = sockets.Dial(ctx, t.bound.Addr(), addr)
	}
	if err != nil {
		return nil, sockets.NotConnected(err)
	}
	c := t.newConn(raw, keepAlive)
	if conf != nil {
		client := tls.Client(raw, conf)
		if err := client.HandshakeContext(ctx); err != nil {
			c.Close()
			return nil, hub.HandshakeError(err)
		}
		c.Conn = client
	}
	return c, nil
}

// Shutdown closes the Listener, Old and all connections. Before that it waits up to half a second
// for the packets that are under way. It may be called more than once.
func (t *Transport) Shutdown() error {
	return t.hub.Shutdown(func() error {
		err := t.closeListener()
		if t.conf.Old != nil {
			err = errors.Join(err, t.conf.Old.Shutdown())
		}
		close(t.oldDown)
		return err
	})
}
