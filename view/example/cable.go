package main

import (
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
)

// cable is a transport that passes no packet and no new stream while it is cut. Its goroutine ends with the process.
type cable struct {
	memberlist.Transport
	cut     atomic.Bool
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func newCable(inner memberlist.Transport) *cable {
	c := &cable{Transport: inner, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	go c.receiveLoop()
	return c
}

func (c *cable) receiveLoop() {
	for {
		select {
		case packet := <-c.Transport.PacketCh():
			if !c.cut.Load() {
				c.packets <- packet
			}
		case stream := <-c.Transport.StreamCh():
			if c.cut.Load() {
				stream.Close()
			} else {
				c.streams <- stream
			}
		}
	}
}

func (c *cable) PacketCh() <-chan *memberlist.Packet { return c.packets }

func (c *cable) StreamCh() <-chan net.Conn { return c.streams }

func (c *cable) WriteTo(b []byte, addr string) (time.Time, error) {
	if c.cut.Load() {
		return time.Now(), nil
	}
	return c.Transport.WriteTo(b, addr)
}

func (c *cable) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if c.cut.Load() {
		return nil, os.ErrDeadlineExceeded
	}
	return c.Transport.DialTimeout(addr, timeout)
}
