package compat

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// wrapped is a network in memory on which this library has a third-party transport.
type wrapped struct{ *memory }

func (w wrapped) start(k kind, s setup) (node, error) {
	if k == theirs {
		return w.memory.start(k, s)
	}
	t := w.network.Transport(s.name)
	s.addr = t.AddrPort()
	return newOurs(s, struct{ memberlist.NodeAwareTransport }{t})
}

// While the unmodified member is gone, all members read encryption version 2.
func TestUnmodifiedMemberReturnsToAWrapperWithSealPreferred(t *testing.T) {
	preferred := mode{configure: func(s *setup, migrated bool) {
		encrypted(5, key32)(s, migrated)
		s.policy = memberlist.SealPreferred
	}}
	bubble(t, func(t *testing.T) {
		c := newCluster(t, wrapped{newMemory()}, preferred, fakePace, proportion{3, 1, ours})
		defer c.close()
		c.start()
		c.joinFirst(c.nodes[1:]...)
		c.eventually(10*c.unit, "join", agree(c.nodes))
		c.wait(time.Minute)
		for _, n := range c.of(ours) {
			c.medium.cut(c.of(theirs)[0], n)
		}
		c.wait(5 * time.Minute)
		c.eventually(0, "removal", agree(c.of(ours)))
		c.medium.heal()
		c.eventually(2*time.Minute, "return", agree(c.nodes))
	})
}
