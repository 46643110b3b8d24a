package memberlist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	// datagramMax is more than the length of any UDP datagram, so none is truncated.
	datagramMax = 64 << 10

	// resolveTimeout bounds the look-up of the host name to which a packet goes. A packet
	// that comes later is of no use.
	resolveTimeout = 5 * time.Second
)

// receiveLoop delivers the packets that arrive at conn.
func (t *NetTransport) receiveLoop(conn *net.UDPConn) {
	buf := make([]byte, datagramMax)
	var own udpPacket // used again for each packet, because the handler does not keep it
	var pause wait.Backoff
	for {
		n, from, err := conn.ReadFromUDPAddrPort(buf)
		received := time.Now()
		if err != nil {
			if t.stopped() || errors.Is(err, net.ErrClosed) {
				return
			}
			// The socket still works: some systems report here that a packet sent earlier
			// could not be delivered.
			t.log.Write(logs.ReceiveFailed, err)
			if !pause.Wait(t.running) {
				return
			}
			continue
		}
		pause.Reset()
		if n == 0 {
			t.log.Write(logs.EmptyPacket, from)
			continue
		}
		t.meter.Report(meter.UDPReceived, n)
		if handle := t.handler.Load(); handle != nil {
			(*handle)(own.fill(buf[:n:n], from, received))
			continue
		}
		select {
		case t.packets <- new(udpPacket).fill(bytes.Clone(buf[:n]), from, received):
		case <-t.running.Done():
			return
		}
	}
}

// udpPacket holds a packet and its sender's address in one allocation.
type udpPacket struct {
	packet Packet
	from   net.UDPAddr
	ip     [16]byte
}

// fill puts a packet into u and returns it.
func (u *udpPacket) fill(b []byte, from netip.AddrPort, received time.Time) *Packet {
	u.packet = Packet{Buf: b, From: &u.from, Timestamp: received}
	// A socket for both families reports IPv4 senders as IPv6 addresses.
	addr := from.Addr().Unmap()
	u.ip = addr.As16()
	u.from = net.UDPAddr{IP: u.ip[:], Port: int(from.Port()), Zone: addr.Zone()}
	if addr.Is4() {
		u.from.IP = u.ip[12:]
	}
	return &u.packet
}

// WriteTo sends b as one UDP datagram to addr, which is "host:port". It returns when the
// system has taken the datagram. If the host is not an IP address, WriteTo looks it up,
// which blocks for at most 5 seconds, and uses the first address of a family that the
// transport serves. b is not kept.
func (t *NetTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := t.resolve(addr)
	if err != nil {
		return time.Time{}, err
	}
	err = t.writeAddrPort(b, to)
	return time.Now(), err
}

// WriteToAddress is WriteTo; the name in a is ignored.
func (t *NetTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// resolve returns the address to which packets for "host:port" go.
func (t *NetTransport) resolve(hostPort string) (netip.AddrPort, error) {
	if to, err := netip.ParseAddrPort(hostPort); err == nil {
		return to, nil
	}
	host, portText, err := net.SplitHostPort(hostPort)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("invalid port in address %q", hostPort)
	}
	if host == "" {
		return netip.AddrPort{}, fmt.Errorf("missing host in address %q", hostPort)
	}
	ctx, cancel := context.WithTimeout(t.running, resolveTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("failed to resolve %q: %w", host, err)
	}
	for _, addr := range addrs {
		if addr = addr.Unmap(); addr.Is4() && t.udp4 != nil || addr.Is6() && t.udp6 != nil {
			return netip.AddrPortFrom(addr, uint16(port)), nil
		}
	}
	return netip.AddrPort{}, fmt.Errorf("failed to resolve %q: %w", host, errNoSocket)
}

// writeAddrPort sends b as one datagram, from a socket of the destination's family. It
// does not keep b and does not allocate. Only a Memberlist whose transport is t itself
// may call it: a type that embeds a NetTransport may want to see the packets.
func (t *NetTransport) writeAddrPort(b []byte, to netip.AddrPort) error {
	conn, addr := t.udp6, to.Addr().Unmap()
	if addr.Is4() {
		conn = t.udp4
	}
	if addr.IsValid() && conn != nil {
		_, err := conn.WriteToUDPAddrPort(b, sockets.InZoneOf(t.addr6, netip.AddrPortFrom(addr, to.Port())))
		return err
	}
	err := errNoSocket
	if !addr.IsValid() {
		err = errNoAddress
	}
	return &net.OpError{Op: "write", Net: "udp", Addr: net.UDPAddrFromAddrPort(to), Err: err}
}

var (
	errNoAddress = errors.New("no address to send to")
	errNoSocket  = errors.New("no socket of the address family is bound")
)
