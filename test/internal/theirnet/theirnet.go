// Package theirnet lets github.com/hashicorp/memberlist run on a transport of this library, such as
// the network in memory.
package theirnet

import (
	"net"
	"sync"
	"time"

	theirs "github.com/hashicorp/memberlist"

	ours "github.com/swimguard/memberlist"
)

type transport struct {
	ours.NodeAwareTransport
	packets chan *theirs.Packet
	done    chan struct{}
	stop    sync.Once
}

// Adapt returns t with the types of the incumbent.
func Adapt(t ours.NodeAwareTransport) theirs.NodeAwareTransport {
	a := &transport{NodeAwareTransport: t, packets: make(chan *theirs.Packet), done: make(chan struct{})}
	go a.packetLoop()
	return a
}

// packetLoop ends with Shutdown.
func (a *transport) packetLoop() {
	for {
		select {
		case p := <-a.NodeAwareTransport.PacketCh():
			select {
			case a.packets <- &theirs.Packet{Buf: p.Buf, From: p.From, Timestamp: p.Timestamp}:
			case <-a.done:
				return
			}
		case <-a.done:
			return
		}
	}
}

func (a *transport) PacketCh() <-chan *theirs.Packet { return a.packets }

func (a *transport) WriteToAddress(b []byte, addr theirs.Address) (time.Time, error) {
	return a.NodeAwareTransport.WriteToAddress(b, ours.Address(addr))
}

func (a *transport) DialAddressTimeout(addr theirs.Address, timeout time.Duration) (net.Conn, error) {
	return a.NodeAwareTransport.DialAddressTimeout(ours.Address(addr), timeout)
}

func (a *transport) Shutdown() error {
	a.stop.Do(func() { close(a.done) })
	return a.NodeAwareTransport.Shutdown()
}
