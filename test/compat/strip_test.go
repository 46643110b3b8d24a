package compat

import (
	"net"
	"sync"

	incumbent "github.com/hashicorp/memberlist"
)

// With SkipInboundLabelCheck, the incumbent expects that its transport has removed the labels
// already. This library removes them itself.

// stripPacket is a packet without the label header that it may begin with.
func stripPacket(b []byte) []byte {
	if stripped, _, err := incumbent.RemoveLabelHeaderFromPacket(b); err == nil {
		return stripped
	}
	return b
}

// strippedConn is a stream without the label header that it may begin with.
type strippedConn struct {
	net.Conn
	once sync.Once
	rest net.Conn
	err  error
}

func (c *strippedConn) Read(b []byte) (int, error) {
	c.once.Do(func() { c.rest, _, c.err = incumbent.RemoveLabelHeaderFromStream(c.Conn) })
	if c.err != nil {
		return 0, c.err
	}
	return c.rest.Read(b)
}

// stripper removes the labels of what arrives at a transport of the incumbent.
type stripper struct {
	incumbent.NodeAwareTransport
	packets chan *incumbent.Packet
	streams chan net.Conn
	stop    chan struct{}
	loops   sync.WaitGroup
}

func newStripper(t incumbent.NodeAwareTransport) *stripper {
	s := &stripper{NodeAwareTransport: t, packets: make(chan *incumbent.Packet), streams: make(chan net.Conn), stop: make(chan struct{})}
	s.loops.Go(func() { s.loop(t) })
	return s
}

// loop passes packets and streams on, until Shutdown.
func (s *stripper) loop(t incumbent.Transport) {
	for {
		select {
		case p := <-t.PacketCh():
			p.Buf = stripPacket(p.Buf)
			select {
			case s.packets <- p:
			case <-s.stop:
				return
			}
		case c := <-t.StreamCh():
			select {
			case s.streams <- &strippedConn{Conn: c}:
			case <-s.stop:
				c.Close()
				return
			}
		case <-s.stop:
			return
		}
	}
}

func (s *stripper) PacketCh() <-chan *incumbent.Packet { return s.packets }
func (s *stripper) StreamCh() <-chan net.Conn          { return s.streams }

// Shutdown ends the loop last, because the transport waits for its goroutines, and those may
// wait for the loop to read.
func (s *stripper) Shutdown() error {
	err := s.NodeAwareTransport.Shutdown()
	close(s.stop)
	s.loops.Wait()
	return err
}
