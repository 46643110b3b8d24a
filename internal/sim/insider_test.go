//go:build !race

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// In these tests n0 is a malicious member.

// forgeAlive lets n0 tell n that another node is alive at an incarnation.
func (c *Cluster) forgeAlive(n, other *Node, incarnation uint32) {
	a := wire.Alive{Incarnation: incarnation, Node: []byte(other.Name), Addr: other.addr().Addr().AsSlice(), Port: other.port, Vsn: []byte{1, 5, 2, 0, 0, 0, 32}}
	c.handle(n, c.Nodes[0].addr(), a.Append(nil))
	c.perform(n)
}

// A new member that was suspected before it was verified gets a final probe like any other member.
func TestNewMemberThatHasPingedGetsAFinalProbe(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, nil)
	n, newMember := c.Nodes[1], c.Nodes[3]
	c.leave(newMember)
	c.Run(time.Minute)
	c.restart(newMember, true)
	left := c.countLeaves()
	c.forgeAlive(n, newMember, 1)
	c.accuse(n, newMember, 1, "n0", false)
	c.handle(n, newMember.addr(), wire.Ping{SeqNo: 1, SourceNode: []byte(newMember.Name)}.Append(nil))
	c.accuse(n, newMember, 1, "n0", true)
	c.Run(time.Minute)
	if len(left) > 0 {
		t.Errorf("reported as gone: %v", left)
	}
}

// A member is 150 ms away. Most others have not measured that yet, and expect its ack sooner.
func TestDeadMsgWithoutSuspicionRemovesNoDistantMember(t *testing.T) {
	c := New(Options{Nodes: 32, Seed: 1, Link: LocalLink, Warm: true, Check: true})
	left, victim, far := c.countLeaves(), c.Nodes[3], LocalLink
	far.Latency.Min = 75 * time.Millisecond
	for i := range c.Nodes {
		c.Net.SetLink(i, victim.i, &far)
		c.Net.SetLink(victim.i, i, &far)
	}
	c.Run(10 * time.Second)
	c.accuse(c.Nodes[1], victim, victim.Core.Incarnation(), "n0", true)
	c.Run(5 * time.Second)
	c.must(t)
	if len(left) > 0 {
		t.Errorf("reported as gone: %v", left)
	}
}

// A member goes silent, waits until the others try to reconnect to it, and answers with forged
// members.
func TestLostMemberCannotFillTheTable(t *testing.T) {
	c := warmCluster(3, 1, LocalLink, nil)
	c.Net.Partition(1, 0)
	c.Run(time.Minute)
	c.Net.Heal()
	c.Nodes[0].Core.Search().Forget("n1")
	c.Nodes[0].Core.Search().Forget("n2")
	var search *stream
	for search == nil && c.Net.Now() < time.Hour && c.step() {
		for _, s := range c.streams {
			if s.join && !s.peek {
				search = s
			}
		}
	}
	if search == nil {
		t.Fatal("nobody looks for n0")
	}
	forged := make([]wire.NodeState, 10_000)
	for i := range forged {
		forged[i] = wire.NodeState{Incarnation: 1, Name: fmt.Append(nil, "invented-", i), Addr: []byte{203, 0, 113, 7}, Port: 53, Vsn: []byte{1, 5, 2, 0, 0, 0}}
	}
	c.merge(search.opener, search.to.Addr(), search.to, forged, nil, search.join)
	if known := len(search.opener.Core.AppendEntries(nil)); known > 5000 {
		t.Errorf("%s knows %d members", search.opener, known)
	}
}

// After forged updates at the limit of incarnations, a member cannot refute for a while.
func TestMemberAtTheLimitSurvivesAPause(t *testing.T) {
	c := warmCluster(3, 1, LocalLink, nil)
	c.failOnLeave(t)
	n, victim := c.Nodes[1], c.Nodes[2]
	c.forgeAlive(n, victim, c.incarnationLimit(n))
	c.Run(time.Second)
	c.Net.Pause(victim.i, true)
	c.Run(2500 * time.Millisecond)
	c.Net.Resume(victim.i)
	c.Run(2 * time.Minute)
}

// A push/pull uses up the questions that a node may ask. So the members that it suspects do not
// learn that they are suspect at this node. A forged leave message for each of them comes just
// before the node would remind them.
func TestLeaveMessageBeforeAReminderRemovesNobody(t *testing.T) {
	c := New(Options{Nodes: 32, Seed: 1, Link: LocalLink, Warm: true})
	c.failOnLeave(t)
	n, victims := c.Nodes[1], c.Nodes[2:8]
	var table []wire.NodeState
	for i := range uint32(1024) {
		table = append(table, wire.NodeState{Name: []byte("n0"), Incarnation: 1 + i, State: int(swim.Suspect)})
	}
	for _, victim := range victims {
		table = append(table, wire.NodeState{Name: []byte(victim.Name), Incarnation: 1, State: int(swim.Suspect)})
	}
	n.Core.Merge(c.now(n), core.Origin{}, table)
	c.perform(n)
	_, reminder, _ := n.Params.SuspicionTimes(len(c.Nodes))
	c.Run(reminder - time.Millisecond)
	for _, victim := range victims {
		c.accuse(n, victim, 1, victim.Name, true)
	}
	c.Run(5 * time.Second)
}

// A push/pull suspects a new member when the node may ask no more unverified members. The new
// member would never learn of that suspicion.
func TestHearsayRemovesNoNewMemberUntold(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, func(p *swim.Params) {
		p.ProbeInterval, p.PushPullInterval, p.GossipInterval = 0, 0, 0 // in a large cluster two members rarely meet
	})
	n, newMember := c.Nodes[1], c.Nodes[3]
	c.shutDown(newMember)
	c.accuse(n, newMember, 1, newMember.Name, true)
	c.Run(time.Minute)
	newMember.port++
	c.start(newMember)
	c.join(newMember, c.Nodes[2])
	c.forgeAlive(n, newMember, 1)
	c.failOnLeave(t)
	for i, name := range []string{"n0", "n0", "n0", "n0", newMember.Name} {
		n.Core.Merge(c.now(n), core.Origin{}, []wire.NodeState{{Name: []byte(name), Incarnation: uint32(1 + i), State: int(swim.Suspect)}})
	}
	c.perform(n)
	c.Run(time.Minute)
}

// forgeMembers lets n0 tell n of members that do not exist.
func (c *Cluster) forgeMembers(n *Node, members int) {
	for i := range members {
		a := wire.Alive{Incarnation: 1, Node: fmt.Append(nil, "invented-", i), Addr: []byte{203, 0, 113, 7}, Port: 53, Vsn: []byte{1, 5, 2, 0, 0, 0}}
		c.handle(n, c.Nodes[0].addr(), a.Append(nil))
	}
	c.perform(n)
}

func TestForgedMembersSlowNoWatch(t *testing.T) {
	c := warmCluster(4, 1, LocalLink, nil)
	c.Run(10 * time.Second)
	n, watched, down := c.Nodes[1], c.Nodes[2], false
	c.watch(n, watched)
	c.forgeMembers(n, 2000)
	c.Run(3 * time.Second)
	c.OnWatch = func(swim.WatchChange) { down = true }
	c.crash(watched)
	c.Run(700 * time.Millisecond)
	if !down {
		t.Error("the watch is still up")
	}
}

func TestUpdateAtTheLimitHidesNoCrash(t *testing.T) {
	c := warmCluster(32, 1, LocalLink, nil)
	c.forgeAlive(c.Nodes[1], c.Nodes[2], c.incarnationLimit(c.Nodes[1]))
	c.Run(time.Second)
	if took := c.untilAllKnow(t, (*Cluster).kill, c.Nodes[2:3]); took > 200*time.Millisecond {
		t.Errorf("known to all after %v", took)
	}
}

func TestMemberAtTheLimitReturnsAtOnce(t *testing.T) {
	c := warmCluster(16, 1, LocalLink, nil)
	c.forgeAlive(c.Nodes[1], c.Nodes[2], c.incarnationLimit(c.Nodes[1]))
	c.Run(time.Second)
	c.crashLoop(c.Nodes[2], 1)
	if c.Disagreement() != "" {
		t.Errorf("the members disagree after the restart: %s", c.Disagreement())
	}
}

func TestMemberAtTheLimitSurvivesForgedUpdates(t *testing.T) {
	for _, from := range []string{"n0", "n2"} { // dead messages, leave messages
		c := warmCluster(8, 1, LocalLink, nil)
		c.failOnLeave(t)
		n, victim := c.Nodes[1], c.Nodes[2]
		limit := c.incarnationLimit(n)
		c.forgeAlive(n, victim, limit)
		for range 1000 {
			c.Run(100 * time.Millisecond)
			c.accuse(n, victim, limit, from, true)
		}
	}
}

// Forged members fill the gossip of n1, so the new member n3 does not hear that it is suspected.
// The test cuts the links from n1 to n0 and n2, because the short suspect message would still fit
// into their packets.
func TestFloodOfGossipRemovesNoNewMember(t *testing.T) {
	for _, from := range []string{"n0", "n3"} { // a dead message, a leave message
		c := warmCluster(4, 1, LocalLink, func(p *swim.Params) {
			p.ProbeInterval, p.PushPullInterval = 0, 0 // in a large cluster two members rarely meet
		})
		n, newMember := c.Nodes[1], c.Nodes[3]
		c.leave(newMember)
		c.Run(time.Minute)
		c.Net.Partition(1, n.i)
		c.restart(newMember, true)
		c.Run(time.Minute)
		c.Net.Heal()
		c.forgeAlive(n, newMember, 1)
		c.failOnLeave(t)
		c.Net.Cut(n.i, 0)
		c.Net.Cut(n.i, 2)
		c.forgeMembers(n, 4000)
		c.accuse(n, newMember, 1, from, true)
		c.Run(20 * time.Second)
	}
}

// One member alone cannot cause degraded local health at another.
func TestOneMemberMakesNobodyDoubtful(t *testing.T) {
	for name, attack := range map[string]func(c *Cluster){
		"suspect messages in the names of others": func(c *Cluster) {
			for _, n := range c.Nodes[1:5] {
				for _, suspect := range c.Nodes[5:] {
					c.accuse(n, suspect, suspect.Core.Incarnation(), n.Name, false)
					c.Run(500 * time.Millisecond)
				}
			}
		},
		"silence and refutations": func(c *Cluster) {
			for range 40 {
				c.Net.Pause(0, true)
				c.Run(2 * time.Second)
				c.Net.Resume(0)
				c.Run(time.Second)
			}
		},
	} {
		c := warmCluster(8, 1, LocalLink, nil)
		attack(c)
		c.OnTrace = func(n *Node, e swim.TraceEvent) {
			if e.Kind == swim.TraceDoubtful || e.Kind == swim.TraceWithheld {
				t.Errorf("%s: %s is doubtful", name, n)
			}
		}
		c.untilAllKnow(t, (*Cluster).crash, c.Nodes[5:])
	}
}

// n0 has intervals that are much too short, so it declares a member dead that only pauses.
func TestEarlyDeadMsgConvincesNobody(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, func(p *swim.Params) {
		if p.Name == "n0" {
			p.ProbeInterval, p.ProbeTimeout = 20*time.Millisecond, 10*time.Millisecond
		}
	})
	left := c.countLeaves()
	c.Net.Pause(3, true)
	c.Run(2500 * time.Millisecond)
	c.Net.Resume(3)
	c.Run(10 * time.Second)
	if left["n3"] != 1 || c.Disagreement() != "" {
		t.Errorf("reported as gone: %v, want n3 by n0 alone. %s", left, c.Disagreement())
	}
}

func TestWitnessBehindTheDeadMsgEndsItsWait(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, nil)
	n, victim := c.Nodes[1], c.Nodes[2]
	c.crash(victim)
	c.accuse(n, victim, 1, "n0", true)
	c.handle(n, c.Nodes[0].addr(), wire.Suspect{Incarnation: 1, Node: []byte(victim.Name), From: []byte("n0"), Ended: true}.Append(nil))
	c.perform(n)
	c.Run(time.Second)
	if !n.Core.Member(victim.Name).Gone() {
		t.Error("the dead message still waits")
	}
}
