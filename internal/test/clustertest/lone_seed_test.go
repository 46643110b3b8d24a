package clustertest

import (
	"testing"
	"time"
)

// A node whose peers have all left receives nothing, but no packets are held back on their way.
func TestLoneSeedIgnoresNoGossip(t *testing.T) {
	inQuietCluster(t, 2, 1, nil, func(c *cluster) {
		seed := c.members[0]
		old := c.remove(1)
		old.Leave(5 * time.Second)
		old.Shutdown()
		c.settle(100 * time.Second)
		m := c.start("new", c.network.Transport("new"))
		m.user.setMeta("ready")
		go m.UpdateNode(time.Second)
		c.settle(150 * time.Millisecond)
		if got, ok := seed.Member("new"); !ok || string(got.Meta) != "ready" {
			t.Errorf("the seed lists %+v, want the metadata \"ready\"", got)
		}
	})
}
