package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestPeerThatBlocksTheTransportHoldsUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca := testConfig(&network, "a")
		b, c := start(t, testConfig(&network, "b")), start(t, testConfig(&network, "c"))
		stuck, stop := b.LocalNode().Address(), make(chan struct{})
		ca.Transport = &hookTransport{ca.Transport.(*MockTransport), func(_ []byte, to Address) {
			if to.Addr == stuck {
				<-stop
			}
		}}
		a := start(t, ca)
		join(t, a, b)
		join(t, a, c)
		for range 60 {
			time.Sleep(time.Second)
			if _, err := c.Ping("a", mockAddrOf(a)); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: "new"}}, buf: make([]byte, outboxBytes+1)}); err != nil {
			t.Error("the first packet to a destination was refused:", err)
		}
		if find(c, "a") == nil {
			t.Error("c lost a")
		}
		a.Shutdown()
		close(stop)
	})
}

func TestWaitingPacketsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		stop := make(chan struct{})
		tap.write = func([]byte, Address) error { <-stop; return nil }
		m := start(t, c)
		const size = 1 << 20
		fill := func(host string) (n int) { // until the queue of a destination is full
			for ; n < 1000; n++ {
				err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: host}}, buf: make([]byte, size)})
				time.Sleep(20 * outboxPatience) // until there is a writer
				if err != nil {
					if !errors.Is(err, errOutboxFull) {
						t.Error(err)
					}
					break
				}
			}
			return n
		}
		const each = outboxWriterBytes / size // including the packet that the transport is writing
		if n := fill("x"); n != each {
			t.Errorf("%d packets for one destination, want %d", n, each)
		}
		for i := range 2 * outboxBytes / outboxWriterBytes {
			if n := fill(fmt.Sprint(i)); n < 2 {
				t.Errorf("destination %d took %d packets, want one to write and one to wait", i, n)
			}
		}
		if most := outboxBytes + 2*outboxBytes/outboxWriterBytes*size; m.outbox.line.bytes+m.outbox.leftBytes > most {
			t.Errorf("%d bytes wait, want %d at most", m.outbox.line.bytes+m.outbox.leftBytes, most)
		}
		close(stop)
		m.outbox.flush(context.Background())
		if n := fill("x"); n != 1000 {
			t.Errorf("%d packets after it got going again", n)
		}
	})
}

func TestWritersAreBounded(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		stop := make(chan struct{})
		tap.write = func([]byte, Address) error { <-stop; return nil }
		m := start(t, c)
		for i := range outboxWriters + 10 {
			if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
				t.Fatalf("%d destinations: %v", i+1, err)
			}
		}
		time.Sleep(30 * outboxPatience)
		if n := writersOf(m); n != outboxWriters {
			t.Errorf("%d writers for %d destinations that block", n, outboxWriters+10)
		}
		close(stop)
		m.outbox.flush(context.Background())
		if n := len(tap.take()); n != outboxWriters+10 {
			t.Errorf("%d packets written", n)
		}
	})
}

// writersOf returns how many goroutines write packets of m.
func writersOf(m *Memberlist) int {
	m.outbox.mu.Lock()
	defer m.outbox.mu.Unlock()
	return len(m.outbox.writers)
}

// One writer is enough for any number of destinations, until the transport blocks. Then
// the number of writers doubles every outboxPatience.
func TestWritersGrowOnlyWhileTheTransportBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		var pause atomic.Int64
		var written atomic.Int32
		tap.write = func([]byte, Address) error { time.Sleep(time.Duration(pause.Load())); written.Add(1); return nil }
		m := start(t, c)
		send := func() {
			for i := range 1000 {
				if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		send()
		if n := writersOf(m); n != 0 || written.Load() != 1000 {
			t.Errorf("a fast transport: %d writers wrote %d packets", n, written.Load())
		}
		pause.Store(int64(time.Minute))
		send()
		time.Sleep(20 * outboxPatience)
		if n := writersOf(m); n != 1000 {
			t.Errorf("%d writers for 1000 destinations that block", n)
		}
		time.Sleep(2 * time.Minute)
		if n := writersOf(m); n != 0 || written.Load() != 2000 {
			t.Errorf("afterwards: %d writers, %d packets written", n, written.Load())
		}
	})
}

func TestPacketsToOneDestinationKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		tap.write = func([]byte, Address) error { time.Sleep(3 * outboxPatience); return nil }
		m := start(t, c)
		for i := range 300 {
			to := route{to: swim.Endpoint{Host: fmt.Sprint(i % 3)}}
			if err := m.pushPacket(&outPacket{route: to, buf: []byte{byte(i / 3)}}); err != nil {
				t.Fatal(err)
			}
		}
		m.outbox.flush(context.Background())
		next := map[string]byte{}
		for _, p := range tap.take() {
			if p.buf[0] != next[p.to.Addr] {
				t.Fatalf("packet %d to %s comes after %d", p.buf[0], p.to.Addr, next[p.to.Addr])
			}
			next[p.to.Addr]++
		}
		if next["0"] != 100 || next["1"] != 100 || next["2"] != 100 {
			t.Errorf("packets written: %v", next)
		}
	})
}

// X51.
func TestNoPacketAfterShutdown(t *testing.T) {
	t.Run("waiting", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			var begun atomic.Int32
			tap.write = func([]byte, Address) error { begun.Add(1); time.Sleep(100 * time.Millisecond); return nil }
			m := start(t, c)
			for range 100 {
				if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: "x"}}, buf: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			m.Shutdown()
			before := begun.Load()
			time.Sleep(time.Minute)
			if after := begun.Load() - before; after > 0 {
				t.Errorf("%d packets written before Shutdown returned, %d afterwards", before, after)
			}
		})
	})
	t.Run("racing", func(t *testing.T) {
		for range 50 {
			synctest.Test(t, func(t *testing.T) {
				c, tap := tapConfig("a")
				var down atomic.Bool
				var late atomic.Int32
				tap.write = func([]byte, Address) error {
					if down.Load() {
						late.Add(1)
					}
					time.Sleep(time.Microsecond)
					return nil
				}
				m := start(t, c)
				var senders sync.WaitGroup
				for range 4 {
					senders.Go(func() {
						for m.SendToAddress(Address{Addr: "10.0.0.1:1"}, []byte("x")) == nil {
							tap.take()
						}
					})
				}
				time.Sleep(100 * time.Microsecond)
				m.Shutdown()
				down.Store(true)
				senders.Wait()
				if late.Load() > 0 {
					t.Fatalf("%d packets after Shutdown has returned", late.Load())
				}
			})
		}
	})
}

// sinkTransport forgets what is written.
type sinkTransport struct{ *tapTransport }

func (sinkTransport) WriteToAddress([]byte, Address) (time.Time, error) { return time.Time{}, nil }

// X52: a packet allocates no more with many destinations, as in a real cluster, than with one destination.
func TestPacketsToManyDestinationsAllocateNothing(t *testing.T) {
	c, tap := tapConfig("a")
	c.Transport = sinkTransport{tap}
	m := start(t, c)
	var routes [1000]route
	for i := range routes {
		routes[i].to.Addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
	}
	buf := []byte("x")
	send := func() {
		for i := range routes {
			if err := m.pushPacket(&outPacket{route: routes[i], buf: buf}); err != nil {
				t.Fatal(err)
			}
		}
		m.outbox.flush(context.Background())
	}
	for range 2 { // after outboxBusy packets the outbox remembers the texts of addresses
		send()
	}
	if n := testing.AllocsPerRun(20, send); n > 10 && !testkit.RaceEnabled {
		t.Errorf("%v allocations for %d packets", n, len(routes))
	}
}
