package memberlisttest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist"
)

// outsider is the node name from which Network.DialContext dials. No member of a Cluster can have
// it, because it contains a slash.
const outsider = "/outside"

var outsiderIP = netip.MustParseAddr("192.0.2.1")

// connectTimeout is how long Linux keeps trying a connection attempt that gets no answer.
const connectTimeout = 127 * time.Second

// hostWindow is how many unread bytes a connection of a Host buffers. It exceeds the flow-control
// window of HTTP/2, so that such writes never block. Package net/http holds a mutex while it writes
// a frame, and a goroutine that waits for a mutex stops virtual time.
const hostWindow = 8 << 20

// Host has the TCP sockets of one member, for the service's own protocol, such as HTTP or gRPC.
// Partitions, pauses and the other faults of the member hit these connections too, even those to
// itself. A Host has the member's IP address, no loopback address, and no TCP keep-alive. Its
// connections have no CloseWrite. Any goroutine may use it.
//
// The sockets outlive Memberlist.Shutdown, so that a service can drain. They close at
// [Cluster.Kill], at the end of [Cluster.Stop], and at [Network.Close]. After [Cluster.Restart],
// the member has a new Host with the same address. Without a Cluster, close the listeners yourself.
//
// Package net/http uses mutexes, and a goroutine that waits for one stops virtual time. So with
// [Faults.StreamLoss] or [Faults.Bandwidth], a test hangs if a ReverseProxy forwards a large body,
// such as 300 KB, that the peer refuses unread. Buffer the body, or use real time.
type Host struct {
	sockets   *Transport  // owns the dialed and the accepted connections, and has no port
	listeners []*listener // the open listeners; Network.mu guards this field
}

// HostOf returns the Host of the member that has this Config. Call it in the constructor that you
// pass to a [Cluster]. It panics unless conf.Transport is a *[Transport], or embeds one.
//
// For a database that faults can hit, listen on this Host:
//
//	memberlisttest.HostOf(&memberlist.Config{Transport: c.Network.Transport("db")})
//
// If the service needs it to start, create a cluster of size 0, listen, and then add each member.
// Name "db" in one group of a [Network.Partition], or use [Network.Cut] to let both sides reach it.
func HostOf(conf *memberlist.Config) *Host {
	t, ok := conf.Transport.(interface{ ownHost() *Host })
	if !ok {
		panic(fmt.Sprintf("memberlisttest: HostOf needs the Transport of a Network, not %T; call it before you wrap that", conf.Transport))
	}
	return t.ownHost()
}

func (t *Transport) ownHost() *Host {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	if t.host == nil {
		t.host = t.network.newHost(t.name, t.addr.Addr())
	}
	return t.host
}

// newHost creates a Host and registers it with the network. n.mu is held.
func (n *Network) newHost(name string, ip netip.Addr) *Host {
	h := &Host{sockets: &Transport{network: n, name: name, addr: netip.AddrPortFrom(ip, 0), window: hostWindow, closed: n.closed}}
	n.hosts[h] = true
	return h
}

// DialContext is net.Dialer.DialContext for TCP, and fits http.Transport. The host in address is
// an IP address or the name of a member, as in "n2:8080". For gRPC, use a target such as
// "passthrough:///n2:8080", and call DialContext in the function of grpc.WithContextDialer.
//
// The error is a *net.OpError. It wraps syscall.ECONNREFUSED if the port is closed, a *net.DNSError
// if the name is unknown, and net.ErrClosed if this member has ended. During a partition or a
// pause, DialContext fails with the error of ctx, or times out after about two minutes.
func (h *Host) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	n := h.sockets.network
	stop := context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.changed.signal()
	})
	defer stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	to, err := h.resolve(network, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	// If the port was never open, find the member by its gossip port, so that the member's faults
	// still apply.
	name := cmp.Or(n.names[to], n.names[netip.AddrPortFrom(to.Addr(), Port)])
	return h.sockets.dialNode(ctx, name, to, time.Now().Add(connectTimeout))
}

// DialContext is [Host.DialContext] for a client outside the cluster, such as the test itself.
// That client reaches all sides of a [Network.Partition], so that it sees how each one answers.
// Pauses hit it, and so do [Network.SetFaults] and the faults of links to [Any].
// A killed member refuses it at once, even behind a partition.
func (n *Network) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return n.outside.DialContext(ctx, network, address)
}

// resolve converts the arguments of DialContext and Listen to an address. An empty or unspecified
// host means the IP address of h. Network.mu is held.
func (h *Host) resolve(network, address string) (netip.AddrPort, error) {
	if !slices.Contains([]string{"tcp", "tcp4", "tcp6"}, network) {
		return netip.AddrPort{}, net.UnknownNetworkError(network)
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := strconv.ParseUint(cmp.Or(portText, "0"), 10, 16)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{Err: "invalid port", Addr: portText}
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "", ip.IsUnspecified():
		ip = h.sockets.addr.Addr()
	case err != nil:
		ip = h.sockets.network.last[host].Addr()
	}
	if !ip.IsValid() {
		return netip.AddrPort{}, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(port)), nil
}

// kill closes the transport and all sockets of its Host, as the death of a process would.
func (t *Transport) kill() {
	h := t.ownHost()
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	t.shut(time.Now())
	h.shut(time.Now())
}

// shut closes all listeners and connections of h. Network.mu is held.
func (h *Host) shut(now time.Time) {
	for _, l := range slices.Clone(h.listeners) {
		l.shut(now)
	}
	h.sockets.shut(now)
	delete(h.sockets.network.hosts, h)
}
