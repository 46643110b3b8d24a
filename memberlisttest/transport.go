package memberlisttest

import (
	"container/heap"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/testprocess"
)

// Transport connects a node to a [Network]. It implements memberlist.NodeAwareTransport,
// so it can be the Transport of a memberlist.Config. [Network.Transport] makes one. All
// methods may be called from any goroutine.
type Transport struct {
	nodes // the Memberlist and layers that run on this transport, for Cluster.Kill to stop
	refuser

	network *Network
	name    string
	addr    netip.AddrPort
	window  int // buffer size of the streams that it dials; 0 means streamWindow
	packets chan *memberlist.Packet
	streams chan net.Conn

	// Network.mu guards what follows.
	flight flight      // packets in flight to this node
	timer  *time.Timer // calls land when the next packet is due; nil until needed
	armed  time.Time   // when the timer fires; zero if it is not running
	inbox  []parcel    // packets that arrived while the node was paused
	outbox []parcel    // packets that were written while the node was paused
	host   *Host       // nil until needed
	closed bool

	refuses bool // dials to this node fail, because it is shutting down
}

type (
	nodes   = testprocess.Process
	refuser = sockets.Refuser
)

var _ memberlist.NodeAwareTransport = (*Transport)(nil)

func newTransport(n *Network, name string, addr netip.AddrPort) *Transport {
	t := &Transport{
		network: n,
		name:    name,
		addr:    addr,
		packets: make(chan *memberlist.Packet, n.inbox),
		streams: make(chan net.Conn, acceptBacklog),
	}
	t.refuser = func(context.Context) bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		t.refuses = true
		return true
	}
	return t
}

// Name returns the name that was given to [Network.Transport].
func (t *Transport) Name() string { return t.name }

// Addr returns the node's address in the form "10.0.0.1:7946", which other nodes can
// join.
func (t *Transport) Addr() string { return t.addr.String() }

// AddrPort returns the node's address.
func (t *Transport) AddrPort() netip.AddrPort { return t.addr }

// FinalAdvertiseAddr returns the transport's address. ip and port are the AdvertiseAddr
// and AdvertisePort of the memberlist.Config. It is an error if they are not the
// transport's own address, because other nodes could not reach the node there. If ip is
// empty, port is ignored.
func (t *Transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if ip != "" {
		asked, err := resolve.ParseIP(ip)
		if err != nil {
			return nil, 0, &net.ParseError{Type: "IP address", Text: ip}
		}
		if asked.Unmap() != t.addr.Addr() || port != int(t.addr.Port()) {
			return nil, 0, &net.AddrError{
				Err:  "not the address of this transport, which is " + t.Addr() + "; see memberlisttest.Network.TransportAt",
				Addr: ip,
			}
		}
	}
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

// WriteTo is [Transport.WriteToAddress] for an address without a name.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress sends b as a packet to a.Addr, which has the form "ip:port". It ignores
// a.Name. It never blocks. Like a UDP socket it does not report that a packet is dropped;
// [Network.Stats] counts dropped packets.
//
// The error is a *net.OpError. It wraps syscall.EMSGSIZE if b is longer than 65,507
// bytes, and net.ErrClosed if the transport has been shut down. An address that cannot be
// parsed is an error too.
//
// The caller must not use b again, even after an error, because the receiver gets b
// itself and may change it.
func (t *Transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	to, err := parseAddr(a.Addr)
	if err != nil {
		return time.Time{}, t.opError("write", "udp", netip.AddrPort{}, err)
	}
	if len(b) > maxPacket {
		return time.Time{}, t.opError("write", "udp", to, errTooLong)
	}
	network := t.network
	if network.tap != nil {
		network.mu.Lock()
		name, known := network.names[to]
		closed := t.closed
		network.mu.Unlock()
		if known && !closed {
			network.tap(t.name, name, b)
		}
	}

	network.mu.Lock()
	defer network.mu.Unlock()
	if t.closed {
		return time.Time{}, t.opError("write", "udp", to, net.ErrClosed)
	}
	now := time.Now()
	l := network.link(t.name, network.names[to])
	l.stats.Sent++
	l.stats.SentBytes += uint64(len(b))
	p := parcel{link: l, from: t.addr, to: to, buf: b}
	switch {
	case !network.topology.isPaused(t.name):
		network.transmit(now, p)
	case len(t.outbox) >= network.inbox:
		l.stats.Dropped.Outbox++
	default:
		t.outbox = append(t.outbox, p)
	}
	return now, nil
}

// PacketCh returns the channel of the packets that have arrived. It is always the same
// channel, holds [Options.Inbox] packets and is never closed.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the channel of the streams that other nodes have dialed. It is always
// the same channel, holds 128 streams and is never closed.
func (t *Transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown disconnects the node, as if its process were killed. Its open streams are closed.
// Packets to it are dropped, even those that are under way, and dialing it is refused. To
// test a crash in which the node just falls silent, call [Network.Partition] first. Shutdown
// never blocks, may be called more than once and always returns nil. The Shutdown of a
// Memberlist calls it.
func (t *Transport) Shutdown() error {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	t.shut(time.Now())
	return nil
}

func (t *Transport) isOpen() bool {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	return !t.closed
}

// shut is Shutdown with Network.mu held.
func (t *Transport) shut(now time.Time) {
	if t.closed {
		return
	}
	t.closed = true
	testprocess.Exit(&t.nodes)
	n := t.network
	delete(n.live, t.addr)
	if t.timer != nil {
		t.timer.Stop()
	}
	for _, waiting := range [][]parcel{t.flight, t.inbox} {
		for _, p := range waiting {
			p.link.stats.Dropped.NoNode++
		}
	}
	for _, p := range t.outbox {
		p.link.stats.Dropped.Sender++
	}
	t.flight = nil
	t.inbox = nil
	t.outbox = nil
	for _, c := range slices.Clone(n.conns) {
		if c.owner == t {
			c.close(now)
		}
	}
	n.changed.signal()
}

// launch schedules the arrival of a packet at t. Network.mu is held.
func (t *Transport) launch(now time.Time, p parcel, due time.Time) {
	p.due = due
	p.seq = p.link.seq
	p.link.seq++
	switch {
	case !due.After(now):
		t.arrive(now, p)
	case len(t.flight) >= maxFlight:
		p.link.stats.Dropped.Inbox++
	default:
		heap.Push(&t.flight, p)
		t.arm(now)
	}
}

// arm makes the timer fire when the next packet is due. Network.mu is held.
func (t *Transport) arm(now time.Time) {
	if len(t.flight) == 0 {
		return
	}
	due := t.flight[0].due
	if !t.armed.IsZero() && !due.Before(t.armed) {
		return
	}
	t.armed = due
	if t.timer == nil {
		t.timer = time.AfterFunc(due.Sub(now), t.land)
	} else {
		t.timer.Reset(due.Sub(now))
	}
}

// land delivers the packets that are due. The timer calls it.
func (t *Transport) land() {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	if t.closed {
		return
	}
	now := time.Now()
	t.armed = time.Time{}
	for len(t.flight) > 0 && !t.flight[0].due.After(now) {
		t.arrive(now, heap.Pop(&t.flight).(parcel))
	}
	t.arm(now)
}

// arrive handles a packet whose delay is over. Network.mu is held.
func (t *Transport) arrive(now time.Time, p parcel) {
	n := t.network
	switch {
	case n.topology.cut(p.link.from, p.link.to):
		p.link.stats.Dropped.Cut++
	case !n.topology.isPaused(t.name):
		t.deliver(now, p)
	case len(t.inbox) >= n.inbox:
		p.link.stats.Dropped.Inbox++
	default:
		t.inbox = append(t.inbox, p)
	}
}

// deliver puts a packet into PacketCh, or drops it if that is full. Network.mu is held.
func (t *Transport) deliver(now time.Time, p parcel) {
	select {
	case t.packets <- &memberlist.Packet{Buf: p.buf, From: net.UDPAddrFromAddrPort(p.from), Timestamp: now}:
		p.link.stats.Delivered++
		p.link.stats.DeliveredBytes += uint64(len(p.buf))
	default:
		p.link.stats.Dropped.Inbox++
	}
}

// release delivers and sends the packets that a pause has held back. Network.mu is held.
func (t *Transport) release(now time.Time) {
	inbox, outbox := t.inbox, t.outbox
	t.inbox, t.outbox = nil, nil
	for _, p := range inbox {
		t.deliver(now, p)
	}
	for _, p := range outbox {
		t.network.transmit(now, p)
	}
}

// dropBacklog drops the packets that a pause has held back. Network.mu is held.
func (t *Transport) dropBacklog() int {
	dropped := len(t.inbox) + len(t.outbox)
	for _, waiting := range [][]parcel{t.inbox, t.outbox} {
		for _, p := range waiting {
			p.link.stats.Dropped.Paused++
		}
	}
	t.inbox, t.outbox = nil, nil
	return dropped
}

// named returns the running transports of a name, sorted by address. n.mu is held.
func (n *Network) named(name string) []*Transport {
	var found []*Transport
	for _, t := range n.live {
		if t.name == name {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b *Transport) int { return a.addr.Compare(b.addr) })
	return found
}

// parseAddr parses "ip:port". It resolves no host names.
func parseAddr(s string) (netip.AddrPort, error) {
	addr, err := netip.ParseAddrPort(s)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{Err: "not an IP address and a port", Addr: strings.Clone(s)}
	}
	return unmap(addr), nil
}
