package detect

import (
	"fmt"
	"testing"
	"time"

	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub/hubtest"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/quictransport"
	"github.com/swimguard/memberlist/tlstransport"
)

// over returns ours on a transport, for one run.
func over(transport string, wires int) *system {
	var authority *hubtest.Authority
	return &system{transport, createOurs(func(c *ours.Config) {
		if authority == nil { // the first member starts alone, and has the virtual clock
			authority = hubtest.NewAuthority()
		}
		s := hubtest.NewSocket(c.Transport.(*hookedTransport).Transport)
		c.Wires = wires
		switch transport {
		case "TLS":
			c.Transport = hubtest.Must(tlstransport.New(tlstransport.Config{Listener: s, Dial: s.Dial, TLS: authority.Config(c.Name)}))
		case "plain TCP":
			c.Transport = hubtest.Must(tlstransport.New(tlstransport.Config{Listener: s, Dial: s.Dial, Plain: true}))
		case "QUIC":
			c.UDPBufferSize = quictransport.PacketSize
			c.Transport = hubtest.Must(quictransport.New(quictransport.Config{Conn: s, TLS: authority.Config(c.Name)}))
		}
	})}
}

// TestDetectionOverTLSAndQUIC makes the table of docs/transports.md. One cluster loses a fifth
// of its packets for a minute. In another, processes are killed and hosts lose power in turn.
func TestDetectionOverTLSAndQUIC(t *testing.T) {
	const n, failures = 30, 6
	tb := newTable(t, "transport", "wires", "killed", "power lost", "false deaths", "idle, bytes/node·s")
	for _, wires := range []int{-1, 2}[:sized(1, 2)] {
		var udp time.Duration
		for _, transport := range []string{"UDP", "TLS", "plain TCP", "QUIC"} {
			var took [2][]time.Duration // killed, power lost
			var sum time.Duration
			var idle []load
			deaths := 0
			for seed := range uint64(pick(1, 5)) {
				run(t, options{sys: over(transport, wires), nodes: n, seed: seed}, func(c *cluster) {
					c.startAll()
					deaths += c.loseAFifth(transport == "TLS" || transport == "plain TCP")
					load := c.load(n)
					time.Sleep(30 * time.Second)
					idle = append(idle, load())
				})
				run(t, options{sys: over(transport, wires), nodes: n, seed: seed}, func(c *cluster) {
					c.startAll()
					for i, victim := range c.rng.Perm(n)[:failures] {
						r := c.stop(c.nodes[victim], i%2 == 1)
						took[i%2], sum, deaths = append(took[i%2], r.took), sum+r.took, deaths+r.false
					}
				})
			}
			l := meanLoad(idle)
			tb.row(transport, count(wires), secs(quantile(took[0], 0.5)), secs(quantile(took[1], 0.5)), count(deaths), fmt.Sprintf("%.0f", l.bytes+l.streamBytes))
			if transport == "UDP" {
				udp = sum
			}
			if deaths > 0 || wires < 0 && sum > udp*12/10 {
				t.Errorf("%s: %d false deaths; all failures took %v, and %v with UDP", transport, deaths, sum, udp)
			}
		}
	}
	tb.print()
}

// loseAFifth loses packets for a minute, and counts the leave events. Streams lose nothing in this
// network. So for TCP a fifth of the links stall, chosen anew in each retransmission timeout of Linux.
func (c *cluster) loseAFifth(tcp bool) (deaths int) {
	const retransmission = 200 * time.Millisecond
	c.watch(func(e event) {
		if !e.join {
			deaths++
		}
	})
	defer c.watch(nil)
	c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: 0.2})
	for range time.Minute / retransmission {
		var stalled []string
		for _, n := range c.nodes {
			if tcp && c.rng.IntN(9) == 0 { // 2 · 1/9 · 8/9 of all pairs
				stalled = append(stalled, n.name)
			}
		}
		c.network.Partition(stalled)
		time.Sleep(retransmission)
	}
	c.network.Heal()
	c.network.SetFaults(memberlisttest.Faults{Latency: latency})
	time.Sleep(10 * time.Second)
	return deaths
}

// stop kills a process. If its host loses power, the ends of its connections never arrive.
func (c *cluster) stop(n *node, powerLost bool) (r crashed) {
	time.Sleep(time.Duration(c.rng.Int64N(int64(probeInterval))))
	c.watch(func(e event) {
		if !e.join && e.about.up {
			r.false++
		}
	})
	defer c.watch(nil)
	if powerLost {
		c.network.Cut(n.name, memberlisttest.Any)
	}
	c.mu.Lock()
	c.setUp(n, false)
	c.mu.Unlock()
	start := time.Now()
	n.link.Shutdown()
	n.m.Shutdown()
	r.took, r.ok = c.untilAgreed(start, 3*time.Minute)
	return r
}
