package broadcast

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// packetsOverTCP is a foreign transport whose packets come from TCP addresses. It counts the
// packets of this package that it is given.
type packetsOverTCP struct {
	memberlist.Transport
	in      chan *memberlist.Packet
	written atomic.Int32
}

func (p *packetsOverTCP) PacketCh() <-chan *memberlist.Packet { return p.in }

func (p *packetsOverTCP) WriteTo(b []byte, addr string) (time.Time, error) {
	if strings.Contains(string(b), magic) {
		p.written.Add(1)
	}
	return p.Transport.WriteTo(b, addr)
}

func (p *packetsOverTCP) receive(ctx context.Context) {
	for {
		select {
		case packet := <-p.Transport.PacketCh():
			packet.From = &net.TCPAddr{IP: packet.From.(*net.UDPAddr).IP, Port: 40000}
			p.in <- packet
		case <-ctx.Done():
			return
		}
	}
}

// Each offer to a silent host would stall a transport that has one queue.
func TestNoOffersIfPacketsUseTCP(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		transport := &packetsOverTCP{in: make(chan *memberlist.Packet, 1000)}
		m := c.join(c.create("m1", func(conf *memberlist.Config) {
			transport.Transport = conf.Transport
			conf.Transport = transport
			go transport.receive(c.t.Context())
		}))
		time.Sleep(5 * time.Second)
		c.lose("m0", 1, 1)
		time.Sleep(3 * time.Minute)
		c.expectAlone(m)
		transport.written.Store(0)
		c.must(m.Send(nil))
		time.Sleep(time.Minute)
		if got := transport.written.Load(); got > 0 {
			c.t.Errorf("%d packets went to the lost member, want none", got)
		}
	})
}
