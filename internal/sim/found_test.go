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

// One accuser misses every copy of the refutation, and no stream can bring it later. If the suspect
// did not repeat its refutation, the accuser would declare it dead, although all others know that
// it is alive.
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
			accuser, suspect := c.Nodes[0], c.Nodes[1]
			for i := range c.Nodes {
				c.Net.Cut(i, accuser.i)
			}
			c.accuse(accuser, suspect, 1, accuser.Name, false)
			c.Run(3 * time.Millisecond)
			c.accuse(suspect, suspect, 1, accuser.Name, false)
			c.Run(250 * time.Millisecond) // too short for the others to suspect the accuser
			c.Net.Heal()
			if got := accuser.Core.Member(suspect.Name).State; got != swim.Suspect {
				t.Fatalf("seed %d: the accuser has not missed the refutation: %s", seed, got)
			}
			c.Run(900 * time.Millisecond)
			c.Net.Cut(suspect.i, accuser.i) // it misses the last copy too, which follows after 1.2 s
			c.Run(100 * time.Millisecond)
			c.Net.Heal()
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

// A ping to a suspect carries the suspect message, so the ack brings the refutation without any
// gossip.
func TestAckBringsTheRefutation(t *testing.T) {
	for seed := range uint64(5) {
		c := New(Options{Nodes: 8, Seed: seed, Link: LocalLink, Warm: true, Check: true, Params: func(p *swim.Params) {
			p.GossipNodes, p.PushPullInterval = 0, 0
			// With these settings a node pings at once any member that others suspect.
			p.PauseTolerance, p.SuspicionMult = time.Minute, 8
		}})
		c.Run(time.Second)
		accuser, suspect := c.Nodes[0], c.Nodes[1]
		c.accuse(accuser, suspect, 1, "n2", false)
		if got := accuser.Core.Member(suspect.Name).State; got != swim.Suspect {
			t.Fatalf("seed %d: the suspect is %s", seed, got)
		}
		c.Run(2 * (LocalLink.Latency.Min + LocalLink.Latency.Spread))
		c.must(t)
		if m := accuser.Core.Member(suspect.Name); m.State != swim.Alive || m.Incarnation != 257 { // a new process skips 255
			t.Errorf("seed %d: after a round trip the suspect is %s at incarnation %d", seed, m.State, m.Incarnation)
		}
	}
}

// A node that hears old suspect messages again and again gossips one refutation per ProbeInterval,
// and sends it to the accuser once. The other members gossip nothing.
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
		t.Errorf("2,000 old suspect messages make the suspect send its refutation %d times, limit %d", sent, most)
	}
}

// The tests below stand for faults of testdata/found.txt that no case reaches reliably.

// settledCluster returns four nodes that know each other and have no updates to send.
func settledCluster() *Cluster {
	c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.Run(10 * time.Second)
	return c
}

// claimName lets n hear from a member that the name of owner belongs to a node at another port.
func (c *Cluster) claimName(n, from, owner *Node, incarnation uint32) {
	c.handle(n, from.addr(), wire.Alive{
		Incarnation: incarnation, Node: []byte(owner.Name), Addr: owner.addr().Addr().AsSlice(), Port: owner.port + 1,
		Vsn: []byte{swim.OldestProtocol, swim.NewestProtocol, owner.Params.ProtocolVersion, 0, 0, 0},
	}.Append(nil))
	c.perform(n)
}

// A node passes a dead message on once, even if more copies arrive after the suspect has answered
// the final probe.
func TestDeadMsgIsPassedOnOnce(t *testing.T) {
	c := settledCluster()
	n, suspect := c.Nodes[0], c.Nodes[1]
	suspect.mute = true      // its refutation would end the suspicion
	c.Net.Partition(1, 2, 3) // only this test sends copies
	incarnation := suspect.Core.Incarnation()
	c.accuse(n, suspect, incarnation, "n2", true)
	first, _ := n.Core.Member(suspect.Name).Update()

	spared := false
	c.OnTrace = func(at *Node, e swim.TraceEvent) { spared = spared || at == n && e.Kind == swim.TraceSpared }
	if !c.RunUntil(n.Params.ProbeTimeout, time.Millisecond, func() bool { return spared }) {
		t.Fatal("the suspect has not answered the final probe over a stream")
	}
	c.Run(n.Params.ProbeTimeout) // a final probe blocks dead messages for an ack timeout
	if got := n.Core.Member(suspect.Name).State; got != swim.Suspect {
		t.Fatalf("the suspect is %s", got)
	}
	c.accuse(n, suspect, incarnation, "n2", true)
	c.must(t)
	if again, _ := n.Core.Member(suspect.Name).Update(); again > first {
		t.Error("a copy of the dead message is queued as new")
	}
}

// No node has incarnation 0, so a claim with it does not get the name of a member that leaves.
func TestIncarnationZeroClaimsNoName(t *testing.T) {
	c := settledCluster()
	n, owner := c.Nodes[0], c.Nodes[1]
	c.shutDown(owner)
	c.accuse(n, owner, owner.Core.Incarnation(), owner.Name, true) // its leave message
	c.claimName(n, c.Nodes[2], owner, 0)
	c.Run(2 * time.Second)
	c.must(t)
	if m := n.Core.Member(owner.Name); m.State != swim.Left || addrPort(&m.Node) != owner.addr() {
		t.Errorf("the member that has left is %s at %v", m.State, addrPort(&m.Node))
	}
}

// While a fault hides a member, its name may move away from its true address. The checker allows that.
func TestNameMayMoveDuringAFault(t *testing.T) {
	c := settledCluster()
	n, owner := c.Nodes[0], c.Nodes[1]
	c.Schedule(Fault{At: c.Net.Now(), Verb: "partition", Nodes: []int{owner.i}})
	c.Run(time.Millisecond)
	c.accuse(n, owner, owner.Core.Incarnation(), owner.Name, true) // a forged leave message
	c.claimName(n, c.Nodes[2], owner, owner.Core.Incarnation()+1)
	c.Run(2 * time.Second)
	c.must(t)
	if addrPort(&n.Core.Member(owner.Name).Node) == owner.addr() {
		t.Error("the name has not moved: this test shows nothing")
	}
}

// repeatWithLastCopy lets n send a refutation in acks. The packet that draws the last copy also has
// the old suspect message, so n queues the same refutation again. The caller ends that step with
// perform. With mute, the copies before the last one do not leave the host.
func (c *Cluster) repeatWithLastCopy(t *testing.T, n *Node, mute bool) {
	t.Helper()
	from, old := c.Nodes[n.i+1], n.Core.Incarnation()
	ping := func() {
		c.Net.JumpClock(n.i, n.Params.ProbeInterval) // so that the ack may carry gossip, and no timer runs
		c.handle(n, from.addr(), wire.Ping{SeqNo: 1, Node: []byte(n.Name), SourceNode: []byte(from.Name)}.Append(nil))
	}
	c.accuse(n, n, old, from.Name, false)
	n.mute = mute
	for range n.transmitLimit() - 1 {
		ping()
		c.perform(n)
	}
	n.mute = false
	ping()
	left := n.Core.Queued()
	c.handle(n, from.addr(), wire.Suspect{Incarnation: old, Node: []byte(n.Name), From: []byte(from.Name)}.Append(nil))
	if left != 0 || n.Core.Queued() != 1 {
		t.Fatalf("%d messages are queued after the last copy and %d after the suspect message, want 0 and 1", left, n.Core.Queued())
	}
}

// The checker allows the last copy of a refutation and the first copies of its repetition in one step.
func TestRepetitionHasItsOwnLimit(t *testing.T) {
	c := settledCluster()
	n := c.Nodes[0]
	c.repeatWithLastCopy(t, n, false)
	n.Core.Expire(c.now(n))
	if _, transmits := n.Core.Member(n.Name).Update(); transmits == 0 {
		t.Fatal("the repetition is not sent in the same step: this test shows nothing")
	}
	c.perform(n)
	c.must(t)
}

// The checker does not count the last copy of a refutation for its repetition, even if it has seen no earlier copy.
func TestLastCopyIsNoRepetition(t *testing.T) {
	c := settledCluster()
	n := c.Nodes[0]
	c.repeatWithLastCopy(t, n, true)
	c.perform(n)
	c.Run(10 * time.Second)
	c.must(t)
	if n.Core.Queued() > 0 {
		t.Error("the repetition is not over: this test shows nothing")
	}
}
