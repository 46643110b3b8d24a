package nodetest

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// TapTransport is a transport whose other side is the test.
type TapTransport struct {
	addr    net.UDPAddr
	Packets chan *memberlist.Packet // what the node receives
	Streams chan net.Conn
	Dialed  func(a memberlist.Address, timeout time.Duration) (net.Conn, error) // nil: dials fail
	Write   func(b []byte, a memberlist.Address) error                          // called before a packet is recorded; may be nil

	Gone chan struct{} // closed by Shutdown

	mu   sync.Mutex
	sent []TapPacket
	Down bool
}

type TapPacket struct {
	To  memberlist.Address
	Buf []byte
}

func newTap() *TapTransport {
	return &TapTransport{
		addr:    net.UDPAddr{IP: net.IPv4(127, 0, 0, 1).To4(), Port: 7000},
		Packets: make(chan *memberlist.Packet),
		Streams: make(chan net.Conn),
		Gone:    make(chan struct{}),
	}
}

// Take returns the packets sent so far and forgets them.
func (t *TapTransport) Take() []TapPacket {
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := t.sent
	t.sent = nil
	return sent
}

func (t *TapTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}

func (t *TapTransport) PacketCh() <-chan *memberlist.Packet { return t.Packets }

func (t *TapTransport) StreamCh() <-chan net.Conn { return t.Streams }

func (t *TapTransport) WriteTo([]byte, string) (time.Time, error) {
	panic("WriteTo of a NodeAwareTransport")
}

func (t *TapTransport) DialTimeout(string, time.Duration) (net.Conn, error) {
	panic("DialTimeout of a NodeAwareTransport")
}

func (t *TapTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if t.Write != nil {
		if err := t.Write(b, a); err != nil {
			return time.Time{}, err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent = append(t.sent, TapPacket{a, b})
	return time.Now(), nil
}

func (t *TapTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if t.Dialed == nil {
		return nil, fmt.Errorf("dial %s: nobody there", a.Addr)
	}
	return t.Dialed(a, timeout)
}

func (t *TapTransport) Shutdown() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.Down {
		close(t.Gone)
	}
	t.Down = true
	return nil
}

// HookTransport is a MockTransport that calls a function before it sends a packet.
type HookTransport struct {
	*memberlist.MockTransport
	Before func(b []byte, a memberlist.Address)
}

func (t *HookTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	t.Before(b, a)
	return t.MockTransport.WriteToAddress(b, a)
}

// InputConn is a stream that delivers the bytes of In, and then ends. Each Read returns
// up to Step bytes, or as many as fit if Step is 0.
type InputConn struct {
	net.Conn // for all other methods; may be nil
	In       []byte
	Step     int
}

func (c *InputConn) Read(b []byte) (int, error) {
	if len(c.In) == 0 {
		return 0, io.EOF
	}
	if c.Step > 0 {
		b = b[:min(len(b), c.Step)]
	}
	n := copy(b, c.In)
	c.In = c.In[n:]
	return n, nil
}

func (c *InputConn) RemoteAddr() net.Addr {
	if c.Conn == nil {
		return nil
	}
	return c.Conn.RemoteAddr()
}

// AnswerWith returns a dial function for TapTransport. The other end reads the request
// for up to a second, answers with b and closes the stream.
func AnswerWith(b []byte) func(memberlist.Address, time.Duration) (net.Conn, error) {
	return func(memberlist.Address, time.Duration) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			far.SetDeadline(time.Now().Add(time.Second))
			io.Copy(io.Discard, far)
			far.SetDeadline(time.Time{})
			if len(b) > 0 { // a Pipe delivers empty writes too
				far.Write(b)
			}
		}()
		return near, nil
	}
}

// IngestingTransport is the interface that programs look for in a transport.
type IngestingTransport interface {
	memberlist.NodeAwareTransport
	//lint:ignore SA1019 the transports must keep this interface
	memberlist.IngestionAwareTransport
}

// LargeDatagram returns a size near the largest that UDP carries.
func LargeDatagram() int { return 60_000 }

// MockAddr returns the address of the transport of a MockNetwork that has the port.
func MockAddr(port int) net.Addr {
	var network memberlist.MockNetwork
	var tr *memberlist.MockTransport
	for range port {
		tr = network.NewTransport("")
	}
	return AddrOfMock(tr)
}

// AddrOfMock returns the address from which the packets of tr come. No packet may wait at tr.
func AddrOfMock(tr *memberlist.MockTransport) net.Addr {
	ip, port, _ := tr.FinalAdvertiseAddr("", 0)
	if _, err := tr.WriteTo([]byte{0}, net.JoinHostPort(ip.String(), strconv.Itoa(port))); err != nil {
		panic(err)
	}
	return (<-tr.PacketCh()).From
}
