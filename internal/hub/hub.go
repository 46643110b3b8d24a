// Package hub carries the packets of tlstransport and quictransport over connections whose two ends
// have checked each other's certificates.
//
//	Write → link (link.go) → connect ── hello.go ──► Arrive (inbound.go) → Greet → Receive → Packets
//
// A connection carries packets in one direction only, from the node that has dialed it. So a packet
// always goes to the process that listens at its address, and no node can attract packets by
// claiming another node's address.
package hub

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hostaddr"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	// HandshakeTimeout limits the time from opening a connection to the answer to its hello.
	HandshakeTimeout = 5 * time.Second

	// IdleTimeout closes a connection that has carried no packet for this long. With n members, a
	// node probes each one every n seconds. So a cluster of up to 600 members keeps its connections
	// open, and pings need not wait for a handshake.
	IdleTimeout = 10 * time.Minute

	// maxAge is the longest lifetime of a connection for packets. Redialing checks the certificates
	// again.
	maxAge = time.Hour

	// Grace is how long an expired connection stays open, so that its packets and streams can
	// finish.
	Grace = 10 * time.Second

	// flushTimeout is how long Shutdown waits for the last packets, which often hold a leave
	// message.
	flushTimeout = 500 * time.Millisecond

	// packetQueue is how many received packets may wait for the library. While the queue is full,
	// the connections are not read.
	packetQueue = 64
)

// Dialer opens a connection and, unless conf is nil, performs the TLS handshake. The Close method
// of the result must not block, and must close the whole connection.
type Dialer func(ctx context.Context, addr string, conf *tls.Config) (net.Conn, error)

// Hub holds the connections of one transport.
type Hub struct {
	Packets chan *memberlist.Packet
	Streams chan net.Conn
	Running context.Context // ends when Shutdown closes the connections

	trust   *Trust // nil: no TLS
	dial    Dialer
	process uint64 // a random ID, by which other nodes notice a restart of this one
	port    atomic.Uint32
	owner   atomic.Pointer[owner]
	bridge  sockets.Bridge
	links   links
	inbound inboundConns

	stop       context.CancelFunc
	offering   wait.Gate // inbound streams, from the answer to their hello until Guest.Leave
	closing    atomic.Bool
	goroutines wait.Gate
	done       chan struct{}
}

// owner has the name, log and meter of the Memberlist that uses the transport.
type owner struct {
	name  string
	log   *logs.Logger
	meter *meter.Meter
}

// New returns a Hub without connections.
func New(trust *Trust, dial Dialer) *Hub {
	h := &Hub{
		Packets: make(chan *memberlist.Packet, packetQueue),
		Streams: make(chan net.Conn),
		trust:   trust,
		dial:    dial,
		process: rand.Uint64(),
		links:   links{byAddress: map[memberlist.Address]*link{}, retired: map[*link]bool{}},
		inbound: newInboundConns(),
		done:    make(chan struct{}),
	}
	h.Running, h.stop = context.WithCancel(context.Background())
	h.Attach("", logs.New(nil, nil, nil), meter.New(nil))
	if trust != nil && trust.files != nil {
		go h.reloadLoop() // Shutdown ends it, but does not wait: reading a file can hang
	}
	return h
}

// Attach sets the name of this node, and where failures are reported.
func (h *Hub) Attach(name string, log *logs.Logger, meter *meter.Meter) {
	h.owner.Store(&owner{name, log, meter})
	h.bridge.Warn(log)
	if h.trust != nil {
		h.trust.reportTo(log.Problems())
	}
}

// Log returns the log of the Memberlist, or standard error before Attach.
func (h *Hub) Log() *logs.Logger { return h.owner.Load().log }

// report counts and logs a connection that either end has refused. Certificate errors use a
// separate log line, because each line has its own rate limit and port scanners use up the limit of
// HandshakeFailed.
func (h *Hub) report(addr any, err error) {
	e, refused := errors.AsType[*reason.Error](err)
	if !refused || h.closing.Load() {
		return
	}
	line := logs.HandshakeFailed
	if e == ErrCertificate || e == ErrOwnCertificate {
		line = logs.CertificateRefused
	}
	h.owner.Load().meter.ReportDropped(e.Reason)
	h.Log().Write(line, addr, err)
}

// SetPort sets the port that other nodes see as the source of this node's packets.
func (h *Hub) SetPort(port int) { h.port.Store(uint32(port)) }

// Advertise implements FinalAdvertiseAddr for a transport that listens at bound. bound may be the
// zero value.
func (h *Hub) Advertise(bound netip.AddrPort, ip string, port int) (net.IP, int, error) {
	var chosen netip.Addr
	if ip == "" && bound.IsValid() {
		ip = bound.Addr().WithZone("").String()
		port = 0
		if bound.Addr().IsUnspecified() {
			ip = ""
			if private, _ := hostaddr.Private(); len(private) > 0 {
				chosen = private[0]
				ip = chosen.String()
			} else {
				return nil, 0, fmt.Errorf("no private IP address found; %s", hostaddr.Advice("AdvertiseAddr (-advertise)"))
			}
		}
	}
	h.bridge.Chose(chosen)
	addr, err := resolve.ParseIP(ip)
	port = cmp.Or(port, int(bound.Port()))
	validAddr := err == nil && !addr.IsUnspecified()
	validPort := 0 < port && port <= 65535
	if !validAddr || !validPort {
		return nil, 0, fmt.Errorf("cannot advertise IP address %q and port %d: set AdvertiseAddr and AdvertisePort to where others reach this node", ip, port)
	}
	h.SetPort(port)
	return addr.Unmap().AsSlice(), port, nil
}

// AddrPort returns the IP address and port in addr. The result is invalid if there are none.
func AddrPort(addr net.Addr) netip.AddrPort {
	a, _ := netip.ParseAddrPort(fmt.Sprint(addr))
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// Within returns a context that ends at Shutdown or after timeout. A zero timeout means none.
func (h *Hub) Within(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(h.Running)
	}
	return context.WithTimeout(h.Running, timeout)
}

// Deliver waits until the library has room for a packet, or until Shutdown.
func (h *Hub) Deliver(p *memberlist.Packet) {
	select {
	case h.Packets <- p:
	case <-h.Running.Done():
	}
}

// Offer gives a stream to the library. It closes the stream if ctx ends first.
func (h *Hub) Offer(ctx context.Context, stream net.Conn) {
	select {
	case h.Streams <- stream:
	case <-ctx.Done():
		stream.Close()
	}
}

// RefuseStreams makes the handshakes of inbound streams fail from now on, so that their dialers get
// an error. It reports whether the library has taken the accepted streams before ctx ends. It may
// be called once.
func (h *Hub) RefuseStreams(ctx context.Context) bool { return h.offering.Drain(ctx) }

// Go runs f on a new goroutine. Shutdown waits for it, so f must return when Running ends. Once
// Shutdown is waiting, Go returns false and does not call f.
func (h *Hub) Go(f func()) bool {
	if !h.goroutines.Enter() {
		return false
	}
	go func() {
		defer h.goroutines.Leave()
		f()
	}()
	return true
}

// Shutdown sends the queued packets, closes all connections and calls stopAccepting. A second call
// only waits for the first.
func (h *Hub) Shutdown(stopAccepting func() error) error {
	if h.closing.Swap(true) {
		<-h.done
		return nil
	}
	defer close(h.done)
	flush, cancel := h.Within(flushTimeout)
	defer cancel()
	for _, l := range h.links.retireAll() {
		select {
		case <-l.ctx.Done():
		case <-flush.Done():
		}
	}
	h.stop()
	err := stopAccepting()
	h.goroutines.Close()
	<-h.goroutines.Empty()
	return err
}
