package hubtest

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// NoRoute is an address to which no Socket can send.
const NoRoute = "192.0.2.1:7946"

// Socket is a net.Listener and a net.PacketConn on the network in memory.
type Socket struct {
	Node *memberlisttest.Transport

	reading context.Context
	stop    context.CancelFunc

	mu     sync.Mutex
	dialed []net.Conn
}

// NewSocket returns the socket of a node.
func NewSocket(node *memberlisttest.Transport) *Socket {
	s := &Socket{Node: node}
	s.reading, s.stop = context.WithCancel(context.Background())
	return s
}

// Dial is a tlstransport.Config.Dial.
func (s *Socket) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if addr == NoRoute {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ENETUNREACH}
	}
	var timeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(1, time.Until(deadline))
	}
	conn, err := s.Node.DialTimeout(addr, timeout)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.dialed = append(s.dialed, conn)
	}
	return conn, err
}

// Reset ends the connections that Dial has opened.
func (s *Socket) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, conn := range s.dialed {
		conn.Close()
	}
	s.dialed = nil
}

func (s *Socket) Accept() (net.Conn, error) {
	select {
	case conn := <-s.Node.StreamCh():
		return conn, nil
	case <-s.reading.Done():
		return nil, net.ErrClosed
	}
}

func (s *Socket) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case p := <-s.Node.PacketCh():
		return copy(b, p.Buf), p.From, nil
	case <-s.reading.Done():
		return 0, nil, net.ErrClosed
	}
}

func (s *Socket) WriteTo(b []byte, to net.Addr) (int, error) {
	if to.String() == NoRoute {
		return 0, &net.OpError{Op: "write", Net: "udp", Err: syscall.ENETUNREACH}
	}
	_, err := s.Node.WriteTo(bytes.Clone(b), to.String())
	return len(b), err
}

func (s *Socket) Close() error {
	s.stop()
	return s.Node.Shutdown()
}

// SetReadDeadline ends reading for good, which is all that quic-go uses it for.
func (s *Socket) SetReadDeadline(time.Time) error {
	s.stop()
	return nil
}

func (s *Socket) Addr() net.Addr                   { return net.TCPAddrFromAddrPort(s.Node.AddrPort()) }
func (s *Socket) LocalAddr() net.Addr              { return net.UDPAddrFromAddrPort(s.Node.AddrPort()) }
func (s *Socket) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (s *Socket) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

// quic-go prints a warning about a socket without these two.

func (s *Socket) SetReadBuffer(int) error  { return nil }
func (s *Socket) SetWriteBuffer(int) error { return nil }
