package detect

import (
	"testing"
	"time"

	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/quictransport"
	"github.com/swimguard/memberlist/tlstransport"
)

// over returns a system that runs this library on the named transport. Use it for one run only.
func over(transport string, wires int) *system {
	var authority *hubtest.Authority
	return &system{transport, createOurs(func(c *ours.Config) {
		if authority == nil { // the first member starts alone, and on the virtual clock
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

// TestDetectionOverTLSAndQUIC has two clusters for each transport. One loses a fifth of its packets
// for a minute. In the other, processes are killed and hosts lose power in turn.
func TestDetectionOverTLSAndQUIC(t *testing.T) {
	const n, failures = 30, 6
	for _, wires := range []int{-1, 2}[:sized(1, 2)] {
		var udp time.Duration
		for _, transport := range []string{"UDP", "TLS", "plain TCP", "QUIC"} {
			var took [2]times // killed, power lost
			var sum time.Duration
			var r outcome
			for seed := range uint64(runs(1, 2)) {
				run(t, options{sys: over(transport, wires), nodes: n, seed: seed}, func(c *cluster) {
					c.startAll()
					r.deaths += c.loseAFifth(transport == "TLS" || transport == "plain TCP")
					c.measure(&r.loads, 30*time.Second)()
				})
				run(t, options{sys: over(transport, wires), nodes: n, seed: seed}, func(c *cluster) {
					c.startAll()
					c.countDeaths(&r)
					for i, victim := range c.rng.Perm(n)[:failures] {
						d := c.stop(c.nodes[victim], i%2 == 1)
						took[i%2], sum = append(took[i%2], d), sum+d
					}
				})
			}
			if l := r.loads.mean(); wires < 0 {
				head(t, "", "process killed", "host loses power", "false positives with 20 % loss", "idle, bytes a second")
				row(t, transport, secs(took[0].median()), secs(took[1].median()), r.deaths, int(l.bytes+l.streamBytes))
			} else {
				head(t, "", "process killed, with `Wires`")
				row(t, transport, secs(took[0].median()))
			}
			if transport == "UDP" {
				udp = sum
			}
			if r.deaths > 0 || wires < 0 && sum > udp*12/10 {
				t.Errorf("%s: %d false positives; all failures took %v, and %v with UDP", transport, r.deaths, sum, udp)
			}
		}
	}
}

// loseAFifth loses packets for a minute, and counts the leave events. Faults.Loss spares
// streams. So for TCP a fifth of the links stall, chosen anew in each retransmission timeout of Linux.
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

// stop kills a process, and returns how soon all know. If its host loses power, the ends of its connections never arrive.
func (c *cluster) stop(n *node, powerLost bool) time.Duration {
	time.Sleep(time.Duration(c.rng.Int64N(int64(probeInterval))))
	if powerLost {
		c.network.Cut(n.name, memberlisttest.Any)
	}
	c.mu.Lock()
	c.setUp(n, false)
	c.mu.Unlock()
	start := time.Now()
	n.link.Shutdown()
	n.m.Shutdown()
	return c.untilAgreed(start, 3*time.Minute)
}
