package memberlisttest

import (
	"net"
	"net/netip"
	"slices"
	"time"
)

// These are the defaults of Linux.
const (
	firstFreePort = 32768
	listenBacklog = 4096
)

// Listen is net.Listen for TCP, as in Listen("tcp", ":8080"). Port 0 chooses a free port. The
// listener's Addr has the member's IP address. Accept fails with net.ErrClosed after a kill.
//
// The error is a *net.OpError. It wraps syscall.EADDRINUSE if the port is in use,
// syscall.EADDRNOTAVAIL for another IP address, and net.ErrClosed if this member has ended.
func (h *Host) Listen(network, address string) (net.Listener, error) {
	n := h.sockets.network
	n.mu.Lock()
	defer n.mu.Unlock()
	addr, err := h.resolve(network, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	if addr.Port() == 0 {
		addr = n.freePort(addr.Addr())
	}
	switch {
	case h.sockets.closed:
		return nil, listenError(addr, net.ErrClosed)
	case addr.Addr() != h.sockets.addr.Addr():
		return nil, listenError(addr, errAddrNotAvailable)
	case n.live[addr] != nil:
		return nil, listenError(addr, errAddrInUse)
	}
	port := &Transport{network: n, name: h.sockets.name, addr: addr, streams: make(chan net.Conn, listenBacklog)}
	n.live[addr] = port
	n.names[addr] = port.name
	l := &listener{host: h, port: port}
	h.listeners = append(h.listeners, l)
	return l, nil
}

// freePort returns ip with its first free port from firstFreePort on, or with port 65535 if none is
// free. n.mu is held.
func (n *Network) freePort(ip netip.Addr) netip.AddrPort {
	addr := netip.AddrPortFrom(ip, firstFreePort)
	for n.live[addr] != nil && addr.Port() < 1<<16-1 {
		addr = netip.AddrPortFrom(ip, addr.Port()+1)
	}
	return addr
}

// listener is an open port of a Host.
type listener struct {
	host *Host
	port *Transport // owns the connections until they are accepted
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.port.addr) }

func (l *listener) Accept() (net.Conn, error) {
	accepted := <-l.port.streams
	l.port.network.mu.Lock()
	defer l.port.network.mu.Unlock()
	if l.port.closed {
		return nil, l.port.opError("accept", "tcp", l.port.addr, net.ErrClosed)
	}
	accepted.(*conn).owner = l.host.sockets
	return accepted, nil
}

// Close frees the port. The accepted connections stay open.
func (l *listener) Close() error {
	l.port.network.mu.Lock()
	defer l.port.network.mu.Unlock()
	if l.port.closed {
		return l.port.opError("close", "tcp", l.port.addr, net.ErrClosed)
	}
	l.shut(time.Now())
	return nil
}

// shut closes the port and removes l from its Host. Network.mu is held.
func (l *listener) shut(now time.Time) {
	l.port.shut(now)
	close(l.port.streams) // makes a blocked Accept return
	l.host.listeners = slices.DeleteFunc(l.host.listeners, func(other *listener) bool { return other == l })
}
