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

// X32: a non-member that forges members at somebody else's address cannot make a cluster flood that
// address. The 28 bytes of UDP and IP headers count for both sides. Nothing is compressed.
func TestForgedMembersFloodNobody(t *testing.T) {
	testkit.Long(t)
	const headers = 28
	victim := netip.MustParseAddrPort("203.0.113.7:53")
	for _, tt := range []struct {
		nodes, forged int
		how           string  // "table": in a push/pull; "goodbye": the non-member also says that they leave
		most          float64 // bytes that the victim gets for each byte of the non-member
	}{{30, 1, "", 60}, {30, 15, "", 60}, {30, 300, "", 60}, {30, 300, "table", 60}, {150, 15, "", 140}, {150, 15, "goodbye", 70}} {
		c := New(Options{Nodes: tt.nodes, Seed: 1, Link: LocalLink, Warm: true})
		sent, received, packets, streams := 0, 0, 0, 0
		c.OnStray = func(to netip.AddrPort, size int) {
			switch {
			case to != victim:
			case size == 0:
				streams++
				received += 2 * 60 // SYN, and once more after a second
			default:
				packets++
				received += size + headers
			}
		}
		c.Run(time.Minute)
		var table []wire.NodeState
		for i := range tt.forged {
			a := wire.Alive{
				Incarnation: 1, Node: fmt.Append(nil, "invented-", i), Addr: victim.Addr().AsSlice(), Port: victim.Port(), Vsn: []byte{1, 5, 2, 0, 0, 0},
			}
			sent += len(a.Append(nil)) + 2
			if i%15 == 0 {
				sent += headers
			}
			if tt.how == "table" {
				table = append(table, wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn})
				continue
			}
			n := c.Nodes[i/15%len(c.Nodes)]
			n.Core.Handle(c.now(n), &swim.Message{Type: wire.TypeAlive, Alive: a})
			c.perform(n)
		}
		if table != nil {
			c.merge(c.Nodes[0], nonMemberAddr.Addr(), netip.AddrPort{}, table, nil, true)
			c.perform(c.Nodes[0])
		}
		if tt.how == "goodbye" {
			c.Run(time.Second)
			sent += headers
			for i := range tt.forged {
				name := fmt.Append(nil, "invented-", i)
				d := wire.Dead{Incarnation: 1, Node: name, From: name}
				sent += len(d.Append(nil)) + 2
				c.Nodes[0].Core.Handle(c.now(c.Nodes[0]), &swim.Message{Type: wire.TypeDead, Dead: d})
			}
			c.perform(c.Nodes[0])
		}
		c.Run(2 * time.Minute)
		t.Logf("%d nodes, %d forged members %s: %d bytes sent, %d received in %d packets, %d streams: %.1f times", tt.nodes, tt.forged, tt.how, sent, received, packets, streams, float64(received)/float64(sent))
		if x := float64(received) / float64(sent); x > tt.most {
			t.Errorf("%d nodes, %d forged members %s: the victim received %.0f times what the non-member sent", tt.nodes, tt.forged, tt.how, x)
		}
	}
}

// Suspect messages at ever higher incarnations, all in one packet, must not take a member to an
// incarnation that the others do not accept, because then it could never refute again.
func TestForgedIncarnationsExpelNobody(t *testing.T) {
	c := New(Options{Nodes: 12, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.Run(10 * time.Second)
	victim := c.Nodes[3]
	seconds := uint32(c.now(victim).Unix())
	for i := range uint32(200) {
		c.accuse(victim, victim, seconds+i<<20, "x", false)
	}
	for _, n := range c.Nodes {
		if n != victim {
			c.accuse(n, victim, 1, "x", true)
		}
	}
	c.Run(time.Minute)
	c.must(t)
	if d := c.disagreement(c.Nodes); d != "" {
		t.Error("a minute later: ", d)
	}
}

// Suspect messages and leave messages at the highest incarnation that is accepted, again and again,
// must not keep a member out: the others have to accept its refutations at once.
func TestSuspectMsgsAtTheLimitExpelNobody(t *testing.T) {
	c := New(Options{Nodes: 8, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	left := 0
	c.OnNotice = func(_ *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			left++
		}
	}
	victim := c.Nodes[3]
	for range 120 {
		c.Run(500 * time.Millisecond)
		limit := uint32(c.now(victim).Unix()) + 1<<22
		for _, n := range c.Nodes {
			for _, incarnation := range []uint32{limit - 60, limit} {
				c.accuse(n, victim, incarnation, "x", true)
				c.accuse(n, victim, incarnation, victim.Name, true)
			}
		}
	}
	c.must(t)
	if left > 0 {
		t.Errorf("the victim has left %d times", left)
	}
}

// Most members learn of a new member by gossip, and have not pinged it yet. They must not accept at
// once that it is dead or has left, or forged messages could keep it out.
func TestForgedDeathsKeepNoNewMemberOut(t *testing.T) {
	testkit.Long(t)
	for _, leaves := range []bool{false, true} {
		c := New(Options{Nodes: 60, Seed: 1, Link: LocalLink, Warm: true, Check: true})
		newMember := c.Nodes[3]
		c.crash(newMember)
		c.Run(time.Minute)
		left, from := 0, "x"
		if leaves {
			from = newMember.Name
		}
		c.OnNotice = func(_ *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave {
				left++
			}
		}
		c.restart(newMember, true)
		for range 25 {
			c.Run(20 * time.Millisecond)
			for _, n := range c.Nodes[4:] {
				c.accuse(n, newMember, newMember.Core.Incarnation(), from, true)
			}
		}
		c.Run(time.Minute)
		c.must(t)
		if d := c.disagreement(c.Nodes); d != "" || left > 0 {
			t.Errorf("leave messages %v: the new member was removed %d times; a minute later: %s", leaves, left, d)
		}
	}
}

// Thousands of forged members, from packets or from a push/pull, must not keep the others so busy
// that nobody notices a crash.
func TestForgedMembersHideNoCrash(t *testing.T) {
	testkit.Long(t)
	member, theirOwn := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("203.0.113.7")
	for _, from := range []netip.Addr{{}, member, theirOwn} { // the host that sends a push/pull
		pushPull := from.IsValid()
		c := New(Options{Nodes: 30, Seed: 1, Link: LocalLink, Warm: true})
		c.Run(time.Minute)
		n, victim := c.Nodes[1], c.Nodes[7]
		var forged []wire.NodeState
		for i := range 1000 {
			a := wire.Alive{Incarnation: 1, Node: fmt.Append(nil, "invented-", i), Addr: []byte{203, 0, 113, 7}, Port: 53, Vsn: []byte{1, 5, 2, 0, 0, 0}}
			if pushPull {
				forged = append(forged, wire.NodeState{Incarnation: 1, Name: a.Node, Addr: a.Addr, Port: a.Port, Vsn: a.Vsn})
			} else {
				n.Core.Handle(c.now(n), &swim.Message{Type: wire.TypeAlive, Alive: a})
			}
		}
		if pushPull {
			for _, n := range c.Nodes {
				c.merge(n, from, netip.AddrPort{}, forged, nil, false)
			}
		}
		for _, n := range c.Nodes {
			c.perform(n)
		}
		c.Run(5 * time.Second)
		c.crash(victim)
		began, known := c.Net.Now(), 0
		c.OnNotice = func(_ *Node, x swim.Notice) {
			if x.Kind == swim.NoticeLeave && x.Node.Name == victim.Name {
				known++
			}
		}
		c.RunUntil(time.Minute, 100*time.Millisecond, func() bool { return known == 29 })
		if took := c.Net.Now() - began; known < 29 || took > 25*time.Second {
			t.Errorf("push/pull from %v: %d of 29 members know of the crash after %v", from, known, took)
		}
	}
}

// During a partition, forged messages that the lost members are alive, also at another address, or have
// left, must not end the search for them, or the two sides would stay apart.
func TestForgedUpdatesKeepNoPartitionApart(t *testing.T) {
	for _, tt := range []struct {
		claim string
		after time.Duration
	}{{"alive", 0}, {"moved", 0}, {"moved", 20 * time.Second}, {"merged", 20 * time.Second}, {"left", 0}, {"left", 20 * time.Second}} {
		c := New(Options{Nodes: 8, Seed: 1, Link: LocalLink, Warm: true, Check: true})
		c.Run(time.Minute)
		for i := range 4 {
			c.Net.Partition(1, i)
		}
		c.Run(tt.after)
		for range 8 {
			for i, lost := range c.Nodes {
				n := c.Nodes[(i+4)%8]
				if tt.claim == "left" {
					c.accuse(n, lost, lost.Core.Incarnation(), lost.Name, true)
				} else if tt.claim == "merged" {
					moved := wire.NodeState{Incarnation: 9, Name: []byte(lost.Name), Addr: nonMemberAddr.Addr().AsSlice(), Port: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}
					for _, n := range c.Nodes[(1-i/4)*4:][:4] {
						c.merge(n, nonMemberAddr.Addr(), netip.AddrPort{}, []wire.NodeState{moved}, nil, true)
						c.perform(n)
					}
				} else if m, ok := n.Core.Explain(c.now(n), lost.Name); ok && m.State == swim.Dead {
					a := wire.Alive{
						Incarnation: lost.Core.Incarnation() + 9, Node: []byte(lost.Name), Addr: lost.addr().Addr().AsSlice(), Port: lost.port, Vsn: []byte{1, 5, 2, 0, 0, 0},
					}
					if tt.claim == "moved" {
						a.Addr = nonMemberAddr.Addr().AsSlice()
					}
					n.Core.Handle(c.now(n), &swim.Message{Type: wire.TypeAlive, Alive: a})
					c.perform(n)
				}
			}
			c.Run(5 * time.Second)
		}
		c.Run(5 * time.Minute)
		c.Net.Heal()
		c.Run(5 * time.Minute)
		c.must(t)
		if d := c.disagreement(c.Nodes); d != "" {
			t.Errorf("%+v: five minutes after the partition: %s", tt, d)
		}
	}
}

// failOnLeave fails the test if a member is reported as gone.
func (c *Cluster) failOnLeave(t *testing.T) {
	c.OnNotice = func(n *Node, x swim.Notice) {
		if x.Kind == swim.NoticeLeave {
			t.Errorf("%s reports %s as gone", n, x.Node.Name)
		}
	}
}

// incarnationLimit returns the highest incarnation that n accepts now.
func (c *Cluster) incarnationLimit(n *Node) uint32 { return uint32(c.now(n).Unix()) + 1<<22 }

// A member refutes each leave message that another member accepts, and the refutation is accepted.
// This holds after a forged message that the member is alive at the limit, and if clocks differ.
func TestRefutationsAtTheLimitAreAccepted(t *testing.T) {
	for _, skew := range []time.Duration{0, -25 * time.Second, 25 * time.Second} {
		for _, below := range []uint32{0, 30, 60} {
			c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true})
			n, victim := c.Nodes[0], c.Nodes[3]
			c.Net.JumpClock(n.i, max(0, skew))
			c.Net.JumpClock(victim.i, max(0, -skew))
			c.Run(10 * time.Second)
			c.failOnLeave(t)
			c.handle(victim, nonMemberAddr, wire.Alive{
				Incarnation: c.incarnationLimit(victim) - below, Node: []byte(victim.Name), Addr: victim.addr().Addr().AsSlice(), Port: victim.port,
			}.Append(nil))
			c.perform(victim)
			c.accuse(n, victim, c.incarnationLimit(n)-60, victim.Name, true)
			c.Run(5 * time.Second)
		}
	}
}

// forgeIdleConns lets a host open two idle connections to n in the name of a member, and break
// them.
func (c *Cluster) forgeIdleConns(n *Node, host netip.Addr, as *Node) {
	req := idleConnRequest(as, n)
	for range 2 {
		id, _ := n.Core.AcceptIdleConn(c.now(n), swim.Opener{Host: host}, &req)
		c.perform(n)
		c.Run(200 * time.Millisecond)
		n.Core.IdleConnEnded(c.now(n), id, swim.ConnClosed)
		c.perform(n)
	}
}

// Broken idle connections raise the incarnation twice a second, and the limit rises only once a
// second.
func TestBrokenIdleConnsTakeNobodyBeyondTheLimit(t *testing.T) {
	c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true})
	c.failOnLeave(t)
	n, victim := c.Nodes[0], c.Nodes[3]
	c.accuse(victim, victim, c.incarnationLimit(victim)-60, "x", false)
	for range 500 {
		c.forgeIdleConns(victim, n.addr().Addr(), n)
	}
	c.accuse(n, victim, c.incarnationLimit(n)-60, victim.Name, true)
	c.Run(5 * time.Second)
}

// A recorded request for an idle connection stays valid, so this attack needs no key.
func TestIdleConnsOfNonMembersCauseNoGossip(t *testing.T) {
	c := New(Options{Nodes: 8, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.Run(5 * time.Second)
	for _, as := range c.Nodes[1:] {
		c.forgeIdleConns(c.Nodes[0], nonMemberAddr.Addr(), as)
	}
	c.Run(time.Second)
	c.must(t)
	if n := c.messages[wire.TypeAlive]; n > 0 {
		t.Errorf("the members have sent %d alive messages", n)
	}
}

// Each leave message names a higher incarnation than the refutation that is on its way. A suspicion from
// before them must not run out meanwhile.
func TestRisingLeaveMessagesRemoveNobody(t *testing.T) {
	c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	c.failOnLeave(t)
	n, victim := c.Nodes[0], c.Nodes[3]
	for _, from := range []string{"x", "y", "z"} {
		c.accuse(n, victim, 1, from, false)
	}
	for i := range uint32(4500) {
		c.accuse(n, victim, 3+2*i, victim.Name, true)
		c.Run(time.Millisecond)
	}
	c.Run(5 * time.Second)
	c.must(t)
}

// A non-member first fills the list of ids with large ones, and then sends a small one.
func TestFullListOfClusterIDsKeepsTheCommonOne(t *testing.T) {
	c := New(Options{Nodes: 4, Seed: 100, Link: LocalLink, Warm: true, Check: true})
	c.Run(10 * time.Second)
	c.Net.Partition(1, 0, 1)
	c.Run(2 * time.Minute)
	for i, n := range c.Nodes {
		var large []byte
		for j := range 8 {
			large = fmt.Appendf(large, "large-%d%d", i, j)
		}
		n.Core.Reconciler().MergeClusterIDs(large, 2)
		n.Core.Reconciler().MergeClusterIDs([]byte{7: byte(i)}, 2)
	}
	c.Net.Heal()
	c.Run(10 * time.Minute)
	c.must(t)
	if d := c.disagreement(c.Nodes); d != "" {
		t.Error("ten minutes after the partition: ", d)
	}
}
