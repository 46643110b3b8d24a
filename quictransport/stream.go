package quictransport

import (
	"io"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/swimguard/memberlist/internal/hub"
)

type addresses struct{ local, remote net.Addr }

func (a addresses) LocalAddr() net.Addr  { return a.local }
func (a addresses) RemoteAddr() net.Addr { return a.remote }

// tcpAddr returns the type of address by which the library limits the streams of one host.
func tcpAddr(addr net.Addr) net.Addr { return net.TCPAddrFromAddrPort(hub.AddrPort(addr)) }

// connection is a whole connection as the hub sees it. Its first stream carries the hello, the
// receipts, and the packets that are too long for a datagram.
type connection struct {
	*quic.Stream
	addresses
	quic *quic.Conn
}

func (c *connection) SendDatagram(b []byte) error { return c.quic.SendDatagram(b) }
func (c *connection) Close() error                { return c.quic.CloseWithError(0, "") }

// stream is a stream of the library. When its connection ends, Read returns the error of quic-go
// and not io.EOF. So the library does not take the end of a wire for a crash.
type stream struct {
	addresses
	quic    *quic.Stream
	hub     *hub.Hub
	release func() // called when both ends have closed the stream

	mu     sync.Mutex
	closed bool
	calls  sync.WaitGroup // of Read and Write
}

func (t *Transport) newStream(s *quic.Stream, a addresses, release func()) *stream {
	return &stream{addresses: a, quic: s, hub: t.hub, release: release}
}

// begin exchanges one byte, or closes the stream. The other end learns of a stream only from its
// data, and the answer shows that the connection still leads to a process.
func (s *stream) begin(deadline time.Time) error {
	s.SetDeadline(deadline)
	defer s.SetDeadline(time.Time{})
	b := []byte{byte(hub.KindStream)}
	_, err := s.Write(b)
	if err == nil {
		_, err = io.ReadFull(s, b)
	}
	if err != nil {
		s.Close()
	}
	return err
}

func (s *stream) Read(b []byte) (int, error)  { return s.call(s.quic.Read, b) }
func (s *stream) Write(b []byte) (int, error) { return s.call(s.quic.Write, b) }

func (s *stream) SetDeadline(t time.Time) error {
	return s.ifOpen(func() { s.quic.SetDeadline(t) })
}

func (s *stream) SetReadDeadline(t time.Time) error {
	return s.ifOpen(func() { s.quic.SetReadDeadline(t) })
}

func (s *stream) SetWriteDeadline(t time.Time) error {
	return s.ifOpen(func() { s.quic.SetWriteDeadline(t) })
}

func (s *stream) call(f func([]byte) (int, error), b []byte) (int, error) {
	if err := s.ifOpen(func() { s.calls.Add(1) }); err != nil {
		return 0, err
	}
	defer s.calls.Done()
	return f(b)
}

func (s *stream) ifOpen(f func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	f()
	return nil
}

// Close ends the calls that wait. What has been written is still sent.
func (s *stream) Close() error {
	return s.ifOpen(func() {
		s.closed = true
		s.quic.SetDeadline(time.Now())
		s.hub.Go(s.linger)
	})
}

// linger waits up to hub.Grace until the other end closes too. Until then the last bytes may be in
// this process, and would be lost with the connection.
func (s *stream) linger() {
	defer s.release()
	s.calls.Wait()
	s.quic.Close()
	s.quic.SetReadDeadline(time.Now().Add(hub.Grace))
	io.Copy(io.Discard, s.quic)
	s.quic.CancelRead(0)
}
