package packet_test

import (
	"bytes"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestPeerThatBlocksTheTransportHoldsUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		ca := nodetest.MockConfig(&network, "a")
		b, c := nodetest.Start(t, nodetest.MockConfig(&network, "b")), nodetest.Start(t, nodetest.MockConfig(&network, "c"))
		stuck, stop := b.LocalNode().Address(), make(chan struct{})
		ca.Transport = &nodetest.HookTransport{MockTransport: ca.Transport.(*memberlist.MockTransport), Before: func(_ []byte, to memberlist.Address) {
			if to.Addr == stuck {
				<-stop
			}
		}}
		a := nodetest.Start(t, ca)
		nodetest.Join(t, a, b)
		nodetest.Join(t, a, c)
		for range 60 {
			time.Sleep(time.Second)
			if _, err := c.Ping("a", nodetest.MockAddrOf(a)); err != nil {
				t.Fatal(err)
			}
		}
		// A packet of this size needs an empty line, and a probe may just be waiting there for a writer.
		sender := nodetest.PartOf[packet.Sender](a)
		testkit.Await(t, "an empty line", time.Millisecond, 20*time.Millisecond, func() (any, bool) {
			synctest.Wait()
			return sender.InLine(), sender.InLine() == 0
		})
		if err := sender.Push(swim.Endpoint{Host: "new"}, make([]byte, packet.OutboxBytes+1)); err != nil {
			t.Error("the first packet to a destination was refused:", err)
		}
		if nodetest.Find(c, "a") == nil {
			t.Error("c lost a")
		}
		a.Shutdown()
		close(stop)
	})
}

// X51.
func TestNoPacketAfterShutdown(t *testing.T) {
	t.Run("waiting", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			var begun atomic.Int32
			tap.Write = func([]byte, memberlist.Address) error { begun.Add(1); time.Sleep(100 * time.Millisecond); return nil }
			m := nodetest.Start(t, c)
			for range 100 {
				if err := nodetest.PartOf[packet.Sender](m).Push(swim.Endpoint{Host: "x"}, []byte("x")); err != nil {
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
				c, tap := nodetest.TapConfig("a")
				var down atomic.Bool
				var late atomic.Int32
				tap.Write = func([]byte, memberlist.Address) error {
					if down.Load() {
						late.Add(1)
					}
					time.Sleep(time.Microsecond)
					return nil
				}
				m := nodetest.Start(t, c)
				var senders sync.WaitGroup
				for range 4 {
					senders.Go(func() {
						for m.SendToAddress(memberlist.Address{Addr: "10.0.0.1:1"}, []byte("x")) == nil {
							tap.Take()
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

// A node's own broadcast may leave in an ack and come back before the first gossip round.
func TestOwnBroadcastThatBeganInAnAckKeepsTheFullRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := []byte("own broadcast")
		c, tap := nodetest.TapConfig("a")
		c.GossipInterval = time.Second
		queue := &memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(5), RetransmitMult: 60}
		c.Delegate = &nodetest.UserDelegate{Broadcasts: queue.GetBroadcasts}
		carried := func() (packets int) {
			synctest.Wait()
			for _, p := range tap.Take() {
				packets += bytes.Count(p.Buf, own)
			}
			return packets
		}
		m := nodetest.Start(t, c)
		nodetest.Befriend(m)
		for i := range c.GossipNodes {
			nodetest.Feed(m, nodetest.Alive(nodetest.CrowdMember(i, 1)))
		}
		time.Sleep(time.Minute + c.GossipInterval/2)
		queue.QueueBroadcast(&nodetest.PlainBroadcast{Msg: own})
		nodetest.Deliver(m, nodetest.PingPacket("a", 1))
		if n := carried(); n != 1 {
			t.Fatalf("%d packets carry the broadcast, want only the ack", n)
		}
		nodetest.Deliver(m, nodetest.PacketOf(append([]byte{byte(wire.TypeUser)}, own...)))
		const rounds = 10
		time.Sleep(rounds * c.GossipInterval)
		if n, want := carried(), rounds*c.GossipNodes; n < want {
			t.Errorf("%d packets of %d rounds carry the broadcast, want at least %d", n, rounds, want)
		}
	})
}

// sinkTransport forgets what is written.
type sinkTransport struct{ *nodetest.TapTransport }

// X52: a packet allocates no more with many destinations, as in a real cluster, than with one destination.
func TestPacketsToManyDestinationsAllocateNothing(t *testing.T) {
	c, tap := nodetest.TapConfig("a")
	c.Transport = sinkTransport{tap}
	s := nodetest.PartOf[packet.Sender](nodetest.Start(t, c))
	var routes [1000]swim.Endpoint
	for i := range routes {
		routes[i].Addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
	}
	buf := []byte("x")
	send := func() {
		for i := range routes {
			if err := s.Push(routes[i], buf); err != nil {
				t.Fatal(err)
			}
		}
		s.Flush(context.Background())
	}
	for range 2 { // after outboxBusy packets the outbox remembers the texts of addresses
		send()
	}
	if n := testing.AllocsPerRun(20, send); n > 10 && !testkit.RaceEnabled {
		t.Errorf("%v allocations for %d packets", n, len(routes))
	}
}
