// Package sockets opens the sockets of a NetTransport: one UDP and one TCP socket for each bind
// address, all on the same port. It also chooses the source address for the streams of all
// transports, and classifies their errors.
package sockets

import (
	"fmt"
	"net"
	"net/netip"
	"runtime"
)

const (
	// portAttempts is how often Open lets the system choose a port, to find one that is free for
	// both protocols on all addresses.
	portAttempts = 10

	// receiveBuffer is the UDP receive buffer to request, in bytes, so that a burst of packets is
	// not lost before it is read. Some systems grant less. If a system refuses, grow tries half the
	// size, and so on.
	receiveBuffer = 2 << 20

	// sendBuffer is the UDP send buffer to request, enough for several of the longest datagrams.
	// macOS and FreeBSD refuse a datagram that is longer than the send buffer, which has 9,216
	// bytes by default.
	sendBuffer = 256 << 10
)

// Pair holds the two sockets of one bind address, which share a port.
type Pair struct {
	Addr netip.Addr // as configured, but never an IPv4-mapped IPv6 address
	TCP  *net.TCPListener
	UDP  *UDP

	// Sends4 and Sends6 say to which address families UDP can send.
	Sends4, Sends6 bool
}

// Port returns the port of both sockets.
func (s Pair) Port() uint16 { return s.TCP.Addr().(*net.TCPAddr).AddrPort().Port() }

// Close closes all sockets that are open.
func Close(sockets []Pair) {
	for _, s := range sockets {
		s.TCP.Close() // safe on a nil listener
		if s.UDP != nil {
			s.UDP.Close()
		}
	}
}

// ListenUDP is the type of net.ListenUDP. Tests pass a function that fails.
type ListenUDP func(network string, addr *net.UDPAddr) (*net.UDPConn, error)

// Open listens on all addresses with one port. With port 0 the system chooses it
// for the first socket; if the same port is taken for the other protocol or on
// another address, Open lets the system choose again.
func Open(addrs []netip.Addr, port uint16, listenUDP ListenUDP) ([]Pair, error) {
	attempts := 1
	if port == 0 {
		attempts = portAttempts
	}
	for {
		sockets, err := openOnce(addrs, port, listenUDP)
		if err == nil {
			return sockets, nil
		}
		chosen := len(sockets) > 0 && sockets[0].TCP != nil
		Close(sockets)
		attempts--
		if attempts == 0 || !chosen {
			return nil, err
		}
	}
}

// openOnce is one attempt of Open. When it fails it also returns the sockets that
// are open already.
func openOnce(addrs []netip.Addr, port uint16, listenUDP ListenUDP) ([]Pair, error) {
	var sockets []Pair
	for _, addr := range addrs {
		// A single unspecified address serves IPv4 and IPv6, where the system can do
		// that. With several addresses each serves its own family, because "0.0.0.0"
		// and "::" could not both have the port otherwise.
		family := ""
		if len(addrs) > 1 {
			family = "6"
			if addr.Is4() {
				family = "4"
			}
		}
		sockets = append(sockets, Pair{Addr: addr})
		s := &sockets[len(sockets)-1]
		var err error
		s.TCP, err = net.ListenTCP("tcp"+family, net.TCPAddrFromAddrPort(netip.AddrPortFrom(addr, port)))
		if err != nil {
			return sockets, fmt.Errorf("failed to start TCP listener on %q port %d: %w", addr, port, err)
		}
		port = s.Port()
		conn, err := listenUDP("udp"+family, net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, port)))
		if err != nil {
			return sockets, fmt.Errorf("failed to start UDP listener on %q port %d: %w", addr, port, err)
		}
		s.UDP = NewUDP(conn)
		err = growBuffers(s.UDP, runtime.GOOS)
		if err != nil {
			return sockets, fmt.Errorf("failed to resize UDP buffer: %w", err)
		}
		local := s.UDP.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		s.Sends6 = local.Is6()
		dualStack := local.IsUnspecified() && family == ""
		s.Sends4 = local.Is4() || dualStack
	}
	return sockets, nil
}

// buffered is the part of *net.UDPConn that growBuffers needs.
type buffered interface {
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}

// growBuffers enlarges the socket buffers. On Linux it leaves the send buffer alone, because there
// it does not limit the size of a datagram and may have been tuned.
func growBuffers(conn buffered, system string) error {
	if system != "linux" {
		grow(conn.SetWriteBuffer, sendBuffer) // may fail: gossip fits the default buffer
	}
	return grow(conn.SetReadBuffer, receiveBuffer)
}

// grow asks for a buffer of size bytes, and for half as much each time the system refuses.
func grow(set func(bytes int) error, size int) (err error) {
	for ; size > 0; size /= 2 {
		err = set(size)
		if err == nil {
			return nil
		}
	}
	return err
}
