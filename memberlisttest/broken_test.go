package memberlisttest

import (
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// fault is what a brokenTransport does wrong. A nil function means no fault in that place.
type fault struct {
	advertise func() (net.IP, int, error)
	write     func(t *brokenTransport, b []byte, a memberlist.Address) (time.Time, error)
	receive   func(t *brokenTransport, p *memberlist.Packet)
	dial      func(t *brokenTransport) (net.Conn, error)
	stream    func(c net.Conn) net.Conn // wraps both ends
	shutdown  func(t *brokenTransport) error
}

// brokenTransport is a MockTransport with a fault.
type brokenTransport struct {
	*memberlist.MockTransport
	fault
	t       *testing.T
	mu      sync.Mutex
	buf     []byte // for use by the fault's functions
	packets chan *memberlist.Packet
	streams chan net.Conn
	stop    chan struct{} // closed when the test ends
}

func (b *brokenTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if b.advertise != nil {
		return b.advertise()
	}
	return b.MockTransport.FinalAdvertiseAddr(ip, port)
}

func (b *brokenTransport) WriteToAddress(buf []byte, a memberlist.Address) (time.Time, error) {
	if b.write != nil {
		return b.write(b, buf, a)
	}
	return b.MockTransport.WriteToAddress(buf, a)
}

func (b *brokenTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if b.dial != nil {
		return b.dial(b)
	}
	c, err := b.MockTransport.DialAddressTimeout(a, timeout)
	if err != nil {
		return nil, err
	}
	return b.wrap(c), nil
}

func (b *brokenTransport) wrap(c net.Conn) net.Conn {
	b.t.Cleanup(func() { c.Close() })
	if b.stream != nil {
		return b.stream(c)
	}
	return c
}

func (b *brokenTransport) PacketCh() <-chan *memberlist.Packet { return b.packets }
func (b *brokenTransport) StreamCh() <-chan net.Conn           { return b.streams }

func (b *brokenTransport) Shutdown() error {
	if b.shutdown != nil {
		return b.shutdown(b)
	}
	return b.MockTransport.Shutdown()
}

// loop passes on what arrives, until the test ends.
func (b *brokenTransport) loop() {
	for {
		select {
		case p := <-b.MockTransport.PacketCh():
			if b.receive != nil {
				b.receive(b, p)
			}
			select {
			case b.packets <- p:
			case <-b.stop:
				return
			}
		case c := <-b.MockTransport.StreamCh():
			select {
			case b.streams <- b.wrap(c):
			case <-b.stop:
				return
			}
		case <-b.stop:
			return
		}
	}
}

// The kinds of streams of broken transports.
type (
	endlessStream struct{ net.Conn } // has no deadlines
	unclosable    struct{ net.Conn } // ignores Close
	shortStream   struct{ net.Conn } // forgets the last byte of a long write
)

func (endlessStream) SetDeadline(time.Time) error { return nil }
func (unclosable) Close() error                   { return nil }
func (s shortStream) Write(b []byte) (int, error) {
	_, err := s.Conn.Write(b[:len(b)-len(b)/200_000])
	return len(b), err
}

func TestTransportFindsFaults(t *testing.T) {
	testkit.Slow(t)
	for _, tt := range []struct {
		name  string
		fault fault
		check string
		says  string
	}{
		{"announces 0.0.0.0", fault{
			advertise: func() (net.IP, int, error) { return net.IPv4zero, 7946, nil },
		}, "Address", "returned the IP address 0.0.0.0"},
		{"loses everything", fault{
			write: func(*brokenTransport, []byte, memberlist.Address) (time.Time, error) { return time.Now(), nil },
		}, "Packets", "none arrived"},
		{"cuts packets", fault{
			receive: func(_ *brokenTransport, p *memberlist.Packet) { p.Buf = p.Buf[:min(len(p.Buf), 1024)] },
		}, "Packets", "one of 1024 bytes arrived that nobody wrote"},
		{"does not name the sender", fault{
			receive: func(_ *brokenTransport, p *memberlist.Packet) { p.From = nil },
		}, "Source", "Packet.From is nil"},
		{"names the sender by the path of a socket", fault{
			receive: func(_ *brokenTransport, p *memberlist.Packet) {
				p.From = &net.UnixAddr{Name: "/run/10.0.0.1:7946.sock"}
			},
		}, "Source", "not host:port"},
		{"sets no time", fault{
			receive: func(_ *brokenTransport, p *memberlist.Packet) { p.Timestamp = time.Time{} },
		}, "Source", "Packet.Timestamp"},
		{"has one buffer for all that it receives", fault{
			receive: func(t *brokenTransport, p *memberlist.Packet) { t.buf = append(t.buf[:0], p.Buf...); p.Buf = t.buf },
		}, "Buffers", "changed after it was received"},
		{"takes only one packet at a time", fault{
			write: func(t *brokenTransport, b []byte, a memberlist.Address) (time.Time, error) {
				if t.mu.TryLock() {
					defer t.mu.Unlock()
					time.Sleep(time.Millisecond)
					t.MockTransport.WriteToAddress(b, a)
				}
				return time.Now(), nil
			},
		}, "Concurrency", "8 goroutines wrote 400 packets"},
		{"has one lock for all peers", fault{
			write: func(t *brokenTransport, b []byte, a memberlist.Address) (time.Time, error) {
				t.mu.Lock()
				defer t.mu.Unlock()
				if a.Name == "stuck" {
					<-t.stop
				}
				return t.MockTransport.WriteToAddress(b, a)
			},
		}, "OtherPeers", "while one peer is gone and another does not read"},
		{"never returns from a write", fault{
			write: func(t *brokenTransport, _ []byte, _ memberlist.Address) (time.Time, error) {
				<-t.stop
				return time.Now(), nil
			},
		}, "Packets", "no write has returned"},
		{"loses the end of streams", fault{
			stream: func(c net.Conn) net.Conn { return shortStream{c} },
		}, "Streams", "wrote 300000 bytes and closed the stream, and 299999 arrived"},
		{"has no deadlines", fault{
			stream: func(c net.Conn) net.Conn { return endlessStream{c} },
		}, "Deadlines", "Read with a deadline of 50ms did not return"},
		{"does not close streams", fault{
			stream: func(c net.Conn) net.Conn { return unclosable{c} },
		}, "Close", "did not return within 1s after Close"},
		{"dials for ever", fault{
			dial: func(t *brokenTransport) (net.Conn, error) { <-t.stop; return nil, net.ErrClosed },
		}, "DialTimeout", "a peer that does not accept did not return"},
		{"waits in Shutdown", fault{
			shutdown: func(t *brokenTransport) error { <-t.stop; return nil },
		}, "Shutdown", "Shutdown did not return"},
		{"does not stop", fault{
			shutdown: func(t *brokenTransport) error { return nil },
		}, "Shutdown", "arrived after Shutdown"},
		{"panics after Shutdown", fault{
			shutdown: func(t *brokenTransport) error {
				t.mu.Lock()
				t.buf = nil
				t.mu.Unlock()
				return t.MockTransport.Shutdown()
			},
			write: func(t *brokenTransport, b []byte, a memberlist.Address) (time.Time, error) {
				t.mu.Lock()
				defer t.mu.Unlock()
				t.buf[0]++
				return t.MockTransport.WriteToAddress(b, a)
			},
		}, "Shutdown", "the transport panicked"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var network memberlist.MockNetwork
			create := func(t *testing.T, name string) memberlist.Transport {
				b := &brokenTransport{
					MockTransport: network.NewTransport(name), fault: tt.fault, t: t, buf: make([]byte, 1),
					packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), stop: make(chan struct{}),
				}
				t.Cleanup(func() { close(b.stop) })
				go b.loop()
				return b
			}
			i := slices.IndexFunc(transportChecks, func(c transportCheck) bool { return c.name == tt.check })
			err := transportChecks[i].check(t, create, 2*time.Second)
			if err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("%s: %v, want %q", tt.check, err, tt.says)
			}
		})
	}
}
