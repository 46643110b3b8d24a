package memberlist

import (
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// tcpProxy passes streams on to a node, as a sidecar does.
type tcpProxy struct {
	net.Listener
	to   atomic.Value // the node's address
	open atomic.Int32
}

func newTCPProxy(t *testing.T) *tcpProxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &tcpProxy{Listener: l}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			running.Go(func() { p.pass(near) })
		}
	})
	return p
}

func (p *tcpProxy) pass(near net.Conn) {
	defer near.Close()
	to, _ := p.to.Load().(string)
	far, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	p.open.Add(1)
	var back sync.WaitGroup
	back.Go(func() { io.Copy(near, far); near.Close() })
	io.Copy(far, near)
	far.Close()
	back.Wait()
	p.open.Add(-1)
}

// The nodes reach each other over TCP only, so probes pass the proxies too.
func TestNoWireStaysInAProxy(t *testing.T) {
	var nodes []*Memberlist
	var proxies []*tcpProxy
	for _, name := range []string{"a", "b"} {
		c, p := loopback(name), newTCPProxy(t)
		c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 100*time.Millisecond, 50*time.Millisecond, 1000
		c.AdvertiseAddr, c.AdvertisePort = "127.0.0.1", p.Addr().(*net.TCPAddr).Port
		labelAndKey(c)
		m := start(t, c)
		p.to.Store(m.netTransport.sockets[0].TCP.Addr().String())
		nodes, proxies = append(nodes, m), append(proxies, p)
	}
	join(t, nodes[1], nodes[0])
	for i, m := range nodes {
		testkit.Await(t, "a status that names the proxy, and no stream in it", 5*time.Millisecond, time.Minute, func() (any, bool) {
			s := m.Status()
			return s, strings.Contains(s.String(), "no quick detection of its crash: a proxy") && proxies[i].open.Load() == 0
		})
	}
	awaitWires(t, 0, nodes...)
}

func TestStatusSaysWhyThereIsNoQuickDetection(t *testing.T) {
	for _, tt := range []struct {
		witnessing swim.Witnessing
		goos, want string
		inString   bool
	}{
		{swim.Witnessed, "linux", "", false},
		{swim.WiresOff, "windows", "no wires", false},
		{swim.WiresNotOpen, "linux", "not open yet", false},
		{swim.Witnessed, "windows", "Windows resets", true},
		{swim.WiresProxied, "linux", "a proxy", true},
		{swim.WiresFromElsewhere, "darwin", "another address", true},
		{swim.TooFewWithWires, "linux", "too few", true},
	} {
		s := Status{NoQuickDetection: noQuickDetection(tt.witnessing, tt.goos)}
		if got := s.NoQuickDetection; !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") || strings.Contains(s.String(), "quick") != tt.inString {
			t.Errorf("%+v: %q, in one line %q", tt, got, s)
		}
	}
}
