//go:build !race

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// In these tests n0 is a malicious member.

// forgeAlive lets n0 tell n that another node is alive at an incarnation.
func (c *Cluster) forgeAlive(n, other *Node, incarnation uint32) {
	a := wire.Alive{Incarnation: incarnation, Node: []byte(other.Name), Addr: other.addr().Addr().AsSlice(), Port: other.port, Vsn: []byte{1, 5, 2, 0, 0, 0, 32}}
	c.handle(n, c.Nodes[0].addr(), a.Append(nil))
	c.perform(n)
}

// A newcomer that was accused before it was heard gets a last look like any other member.
func TestNewcomerThatHasPingedGetsALastLook(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, nil)
	n, newcomer := c.Nodes[1], c.Nodes[3]
	c.leave(newcomer)
	c.Run(time.Minute)
	c.restart(newcomer, true)
	left := c.countLeaves()
	c.forgeAlive(n, newcomer, 1)
	c.accuse(n, newcomer, 1, "n0", false)
	c.handle(n, newcomer.addr(), wire.Ping{SeqNo: 1, SourceNode: []byte(newcomer.Name)}.Append(nil))
	c.accuse(n, newcomer, 1, "n0", true)
	if c.Run(time.Minute); len(left) > 0 {
		t.Errorf("reported as gone: %v", left)
	}
}

// A member is 150 ms away. Most others have not measured that yet, and expect its ack sooner.
func TestVerdictWithoutSuspicionBuriesNoDistantMember(t *testing.T) {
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
	if c.must(t); len(left) > 0 {
		t.Errorf("reported as gone: %v", left)
	}
}

// A member goes silent, waits until the others look for it, and answers with invented members.
func TestLostMemberCannotFillTheTable(t *testing.T) {
	c := warmCluster(3, 1, LocalLink, nil)
	c.Net.Partition(1, 0)
	c.Run(time.Minute)
	c.Net.Heal()
	c.Nodes[0].Core.Forget("n1")
	c.Nodes[0].Core.Forget("n2")
	var search *stream
	for search == nil && c.Net.Now() < time.Hour && c.step() {
		for _, s := range c.streams {
			if s.join && !s.look {
				search = s
			}
		}
	}
	if search == nil {
		t.Fatal("nobody looks for n0")
	}
	invented := make([]wire.NodeState, 10_000)
	for i := range invented {
		invented[i] = wire.NodeState{Incarnation: 1, Name: fmt.Append(nil, "invented-", i), Addr: []byte{203, 0, 113, 7}, Port: 53, Vsn: []byte{1, 5, 2, 0, 0, 0}}
	}
	c.merge(search.opener, search.to.Addr(), search.to, invented, nil, search.join)
	if known := len(search.opener.Core.AppendEntries(nil)); known > 5000 {
		t.Errorf("%s knows %d members", search.opener, known)
	}
}

// After forged news at the limit of incarnations, a member cannot refute for a while.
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

// A push/pull uses up the questions of a node, so the member does not learn that it is suspect
// there. The goodbye comes just before the reminder.
func TestGoodbyeBeforeAReminderRemovesNobody(t *testing.T) {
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
	n.Core.Merge(c.now(n), table)
	c.perform(n)
	_, reminder, _ := n.Params.SuspicionTimes(len(c.Nodes))
	c.Run(reminder - time.Millisecond)
	for _, victim := range victims {
		c.accuse(n, victim, 1, victim.Name, true)
	}
	c.Run(5 * time.Second)
}

// A push/pull accuses a newcomer when the node may ask no more unheard members. The newcomer would
// never learn of that suspicion.
func TestHearsayBuriesNoNewcomerUntold(t *testing.T) {
	c := warmCluster(8, 1, LocalLink, func(p *swim.Params) {
		p.ProbeInterval, p.PushPullInterval, p.GossipInterval = 0, 0, 0 // in a large cluster two members rarely meet
	})
	n, newcomer := c.Nodes[1], c.Nodes[3]
	c.shutDown(newcomer)
	c.accuse(n, newcomer, 1, newcomer.Name, true)
	c.Run(time.Minute)
	newcomer.port++
	c.start(newcomer)
	c.join(newcomer, c.Nodes[2])
	c.forgeAlive(n, newcomer, 1)
	c.failOnLeave(t)
	for i, name := range []string{"n0", "n0", "n0", "n0", newcomer.Name} {
		n.Core.Merge(c.now(n), []wire.NodeState{{Name: []byte(name), Incarnation: uint32(1 + i), State: int(swim.Suspect)}})
	}
	c.perform(n)
	c.Run(time.Minute)
}
