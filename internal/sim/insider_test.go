//go:build !race

package sim

import (
	"testing"
	"time"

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
