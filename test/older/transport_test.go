package older

import (
	"net"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// packet and address match the types Packet and Address of each version of hashicorp/memberlist.
type (
	packet interface {
		~struct {
			Buf       []byte
			From      net.Addr
			Timestamp time.Time
		}
	}
	address interface{ ~struct{ Addr, Name string } }
)

// adapter is a transport in memory with the types of one version.
type adapter[P packet, A address] struct {
	*memberlisttest.Transport
	packets chan *P
	done    chan struct{}
	stop    sync.Once
}

func adapt[P packet, A address](t *memberlisttest.Transport) *adapter[P, A] {
	a := &adapter[P, A]{Transport: t, packets: make(chan *P), done: make(chan struct{})}
	go forEach(t.PacketCh(), a.done, func(p *memberlist.Packet) {
		select {
		case a.packets <- &P{Buf: p.Buf, From: p.From, Timestamp: p.Timestamp}:
		case <-a.done:
		}
	})
	return a
}

// forEach handles values until done is closed.
func forEach[V any](values <-chan V, done <-chan struct{}, handle func(V)) {
	for {
		select {
		case v := <-values:
			handle(v)
		case <-done:
			return
		}
	}
}

func (a *adapter[P, A]) PacketCh() <-chan *P { return a.packets }

func (a *adapter[P, A]) WriteToAddress(b []byte, to A) (time.Time, error) {
	return a.Transport.WriteToAddress(b, memberlist.Address(to))
}

func (a *adapter[P, A]) DialAddressTimeout(to A, timeout time.Duration) (net.Conn, error) {
	return a.Transport.DialAddressTimeout(memberlist.Address(to), timeout)
}

func (a *adapter[P, A]) Shutdown() error {
	a.stop.Do(func() { close(a.done) })
	return a.Transport.Shutdown()
}
