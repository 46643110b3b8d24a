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
