package sim

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Leave messages" in docs/protocol.md.

// R67 (ml#370, al8n#200): a forged leave message does not last. The member pings others, learns in
// their answers that it is listed as left, and refutes.
func TestForgedLeaveMessageIsRefuted(t *testing.T) {
	c := New(Options{Nodes: 5, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.Run(2 * time.Second)
	victim := c.Nodes[3]
	for _, n := range c.Nodes {
		if n != victim {
			c.accuse(n, victim, 1, victim.Name, true)
		}
	}
	back := c.RunUntil(10*time.Second, 100*time.Millisecond, func() bool { return c.disagreement(c.Nodes) == "" })
	c.must(t)
	if !back {
		t.Error("ten seconds later: ", c.disagreement(c.Nodes))
	}
}

// X28: forged leave messages keep no healthy member out, however often they come.
func TestForgedLeaveMessagesKeepNobodyOut(t *testing.T) {
	testkit.Long(t)
	for _, loss := range []float64{0, 0.05} {
		left := 0
		for seed := range uint64(4) {
			link := LocalLink
			link.Loss = loss
			c := New(Options{Nodes: 32, Seed: seed, Link: link, Warm: true, Check: true})
			c.OnNotice = func(n *Node, x swim.Notice) {
				if x.Kind == swim.NoticeLeave {
					left++
				}
			}
			victim := c.Nodes[3]
			for i := range 30 {
				c.Run(10 * time.Second)
				c.accuse(c.Nodes[4+i%28], victim, victim.Core.Incarnation(), victim.Name, true)
			}
			c.must(t)
		}
		t.Logf("loss %v: %d leaves at 31 members after 120 forged leave messages", loss, left)
		if left > 0 {
			t.Errorf("loss %v: the victim left %d times", loss, left)
		}
	}
}

// A malicious member says in its push/pulls, again and again, that all others have left. The others have
// refuted that before, and must repeat the refutation to each member that asks.
func TestRepeatedLeaveMessagesRemoveNobody(t *testing.T) {
	testkit.Long(t)
	c := New(Options{Nodes: 30, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	left := 0
	c.OnNotice = func(_ *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			left++
		}
	}
	malicious := c.Nodes[0]
	for i := range 120 {
		c.Run(500 * time.Millisecond)
		lies, n := c.statesOf(malicious), c.Nodes[1+i%29]
		for j := range lies {
			if string(lies[j].Name) != malicious.Name {
				lies[j].State = int(swim.Left)
			}
		}
		c.merge(n, malicious.addr().Addr(), netip.AddrPort{}, lies, malicious.Core.Reconciler().ClusterIDs(), false)
		c.perform(n)
	}
	c.must(t)
	if left > 0 {
		t.Errorf("members have left %d times", left)
	}
}

// R36: Leave ends when three members have confirmed the leave message, and the process may end at
// once. The other members learn it from these three, even if packets are lost.
func TestLeaveMessageReachesAllAfterImmediateExit(t *testing.T) {
	for seed := range testkit.Sample[uint64](t, 20, 2) {
		link := LocalLink
		link.Loss = 0.2
		c := New(Options{Nodes: 10, Seed: seed, Link: link, Warm: true, Check: true})
		c.Run(3 * time.Second)
		failed := 0
		c.OnNotice = func(n *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave && x.Node.State == swim.Dead {
				failed++
			}
		}
		began := c.Net.Now()
		c.leave(c.Nodes[4]) // its process ends when Leave does
		gone := c.RunUntil(leaveTimeout, 10*time.Millisecond, func() bool { return !c.Nodes[4].up })
		took := c.Net.Now() - began
		c.Run(time.Minute)
		c.must(t)
		if !gone || failed > 0 {
			t.Errorf("seed %d: gone %v after %v; %d say it failed", seed, gone, took, failed)
		}
	}
}

// A member that leaves has left for all others in less than ProbeTimeout, although they
// give it the time to refute.
func TestLeaveIsKnownQuickly(t *testing.T) {
	sizes := []int{3, 32, 128}
	for _, n := range testkit.Sample(t, sizes, sizes[:2]) {
		c := New(Options{Nodes: n, Seed: 1, Link: LocalLink, Warm: true, Check: true})
		c.Run(5 * time.Second)
		began, last, told := c.Net.Now(), time.Duration(0), 0
		c.OnNotice = func(_ *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave && x.Node.State == swim.Left {
				last, told = c.Net.Now()-began, told+1
			}
		}
		c.leave(c.Nodes[1])
		c.Run(5 * time.Second)
		c.must(t)
		t.Logf("%d members: known to all after %v", n, last)
		if limit := c.Nodes[0].Params.ProbeTimeout; told != n || last > limit {
			t.Errorf("%d members: %d were told, the last after %v; want all within %v", n, told, last, limit)
		}
	}
}

// A node leaves as soon as Join returns, when only the member that it has joined knows it.
func TestLeaveMessageMayOvertakeTheJoin(t *testing.T) {
	for seed := range testkit.Sample[uint64](t, 50, 5) {
		c := New(Options{Nodes: 16, Seed: seed, Link: LocalLink, Warm: true})
		visitor := c.Nodes[3]
		c.leave(visitor)
		c.Run(time.Minute)
		c.OnNotice = func(n *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave && x.Node.State != swim.Left {
				t.Fatalf("seed %d: %s reports that %s has failed", seed, n, x.Node.Name)
			}
		}
		c.restart(visitor, false)
		for visitor.Core.Alone() {
			c.step()
		}
		c.leave(visitor)
		c.Run(time.Minute)
	}
}

// In a rollout, nodes join while others leave, and get member lists with nodes that do not know them.
func TestJoiningNodesRemoveALeaverBeforeItsProcessEnds(t *testing.T) {
	const size, replaced = 32, 8
	for seed := range uint64(5) {
		c := New(Options{Nodes: size + replaced, Absent: replaced, Seed: seed, Link: LocalLink, Warm: true})
		c.Run(15 * time.Second)
		soon := func(f func()) { c.After(time.Duration(c.rng.Int64N(int64(20*time.Millisecond))), f) }
		listed := 0
		for i, old := range c.Nodes[:replaced] {
			soon(func() {
				c.start(c.Nodes[size+i])
				c.join(c.Nodes[size+i], c.Nodes[replaced+i])
			})
			soon(func() {
				old.leaving = true
				old.Core.Leave(c.now(old))
				c.perform(old)
				c.After(old.Core.DeliveryTime(), func() { // Memberlist.Leave waits at least this long
					c.shutDown(old)
					for _, n := range c.live() {
						if n.joined[old.i] {
							listed++
						}
					}
				})
			})
		}
		c.Run(time.Second)
		c.must(t)
		if listed > 0 {
			t.Errorf("seed %d: a process that has ended was listed %d times", seed, listed)
		}
	}
}

// A leaving node tells the members that it learns of, but these may be forged.
func TestLeaverTellsALimitedNumberOfForgedMembers(t *testing.T) {
	c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true})
	c.Run(15 * time.Second)
	leaver, packets := c.Nodes[0], 0
	c.OnStray = func(netip.AddrPort, int) { packets++ }
	c.leave(leaver)
	for i := range 500 {
		alive := wire.Alive{Incarnation: 1, Node: fmt.Append(nil, "invented", i), Addr: []byte{192, 0, 2, 1}, Port: firstPort, Vsn: []byte{1, 5, 2, 0, 0, 0}}
		leaver.Core.Handle(c.now(leaver), &swim.Message{Type: wire.TypeAlive, From: swim.Endpoint{Addr: c.Nodes[1].addr()}, Alive: alive})
		c.perform(leaver)
	}
	if packets == 0 || packets > 128 {
		t.Errorf("%d packets went to the forged members, want 1 to 128", packets)
	}
}

// A seed that has no confirmation from the leaving member still lists it for a moment, and the gossip is over by then.
func TestJoiningNodeListsNoMemberThatHasLeft(t *testing.T) {
	const size, joining = 6, 6
	link := LocalLink
	link.Loss = 0.02
	for seed := range testkit.Sample(t, testkit.Size[uint64](300, 50), 20) {
		c := New(Options{Nodes: size + joining, Absent: joining, Seed: seed, Link: link, Warm: true})
		c.Run(12 * time.Second)
		within := func(d time.Duration, f func()) { c.After(time.Duration(c.rng.Int64N(int64(d))), f) }
		for _, n := range c.Nodes[size:] {
			within(500*time.Millisecond, func() {
				c.start(n)
				c.join(n, c.Nodes[1+c.rng.IntN(size-1)])
			})
		}
		old := c.Nodes[0]
		within(200*time.Millisecond, func() {
			old.leaving = true
			old.Core.Leave(c.now(old))
			c.perform(old)
			c.After(old.Core.DeliveryTime(), func() { c.shutDown(old) })
		})
		c.Run(3 * time.Second)
		for _, n := range c.live() {
			if n.joined[old.i] {
				t.Errorf("seed %d: %s lists the member seconds after it has left", seed, n)
			}
		}
	}
}
