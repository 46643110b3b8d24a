package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

// The random search has found these bugs. A small test shows each of them better than the whole case, which is in
// testdata.

// One accuser misses every copy of the refutation, and no stream can bring it later. If
// the accused did not repeat its refutation, the accuser would declare it dead, although
// all others know that it is alive.
func TestMissedRefutationIsRepeated(t *testing.T) {
	deaths := func(off ...string) (n int) {
		for seed := range uint64(5) {
			c := New(Options{Nodes: 8, Seed: seed, Link: LocalLink, Warm: true, Check: true, Params: func(p *swim.Params) {
				p.StreamPings, p.PushPullInterval = false, 0
				p.GossipNodes, p.RetransmitMult = 6, 3 // one round has all copies of the refutation
				*p = p.Without(off...)
			}})
			c.OnNotice = func(_ *Node, x swim.Notice) {
				if x.Kind == swim.NoticeLeave {
					n++
				}
			}
			c.Run(time.Second)
			accuser, accused := c.Nodes[0], c.Nodes[1]
			for i := range c.Nodes {
				c.Net.Cut(i, accuser.i)
			}
			c.accuse(accuser, accused, 1, accuser.Name, false)
			c.Run(3 * time.Millisecond)
			c.accuse(accused, accused, 1, accuser.Name, false)
			c.Run(250 * time.Millisecond) // too short for the others to suspect the accuser
			c.Net.Heal()
			if got := accuser.Core.Member(accused.Name).State; got != swim.Suspect {
				t.Fatalf("seed %d: the accuser has not missed the refutation: %s", seed, got)
			}
			c.Run(5 * time.Minute)
			c.must(t)
		}
		return n
	}
	if n := deaths("repeated refutation"); n == 0 {
		t.Error("nobody is declared dead without a repetition: this test shows nothing")
	}
	if n := deaths(); n > 0 {
		t.Errorf("%d members declared dead", n)
	}
}

// A ping to a suspect carries the accusation, so the ack brings the refutation without any gossip.
func TestAckBringsTheRefutation(t *testing.T) {
	for seed := range uint64(5) {
		c := New(Options{Nodes: 8, Seed: seed, Link: LocalLink, Warm: true, Check: true, Params: func(p *swim.Params) {
			p.GossipNodes, p.PushPullInterval = 0, 0
			// With these settings a node pings at once any member that others accuse.
			p.PauseTolerance, p.SuspicionMult = time.Minute, 8
		}})
		c.Run(time.Second)
		accuser, accused := c.Nodes[0], c.Nodes[1]
		c.accuse(accuser, accused, 1, "n2", false)
		if got := accuser.Core.Member(accused.Name).State; got != swim.Suspect {
			t.Fatalf("seed %d: the accused is %s", seed, got)
		}
		c.Run(2 * (LocalLink.Latency.Min + LocalLink.Latency.Spread))
		c.must(t)
		if m := accuser.Core.Member(accused.Name); m.State != swim.Alive || m.Incarnation != 17 { // a new process skips 15
			t.Errorf("seed %d: after a round trip the accused is %s at incarnation %d", seed, m.State, m.Incarnation)
		}
	}
}

// A node that hears old accusations again and again gossips one refutation per
// ProbeInterval, and sends it to the accuser once. The other members gossip nothing.
func TestRefutationsAreRepeatedSparingly(t *testing.T) {
	c := New(Options{Nodes: 8, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.Run(time.Second)
	n := c.Nodes[0]
	c.accuse(n, n, 1, "n1", false)
	c.Run(2 * time.Second)
	before := c.messages[wire.TypeAlive]
	const lasts = 10 * time.Second
	for at := time.Duration(0); at < lasts; at += 10 * time.Millisecond {
		c.accuse(n, n, 1, "n1", false)
		c.accuse(n, n, 1, "n1", true)
		c.Run(10 * time.Millisecond)
	}
	c.must(t)
	sent, limit := c.messages[wire.TypeAlive]-before, transmit.Limit(n.Params.RetransmitMult, 8)
	if most := int(lasts/n.Params.ProbeInterval) * (limit + 1); sent > most || sent == 0 {
		t.Errorf("2,000 old accusations make the accused send its refutation %d times, limit %d", sent, most)
	}
}
