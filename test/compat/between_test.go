package compat

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestBetweenUnmodifiedMembers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		medium := newMemory()
		c := newCluster(t, medium, modes[0], fakePace, proportion{1, 2, ours})
		defer c.close()
		c.start()
		we, a, b := c.nodes[0].(*ourNode), c.nodes[1].(*theirNode), c.nodes[2].(*theirNode)
		for _, n := range c.nodes[1:] {
			if err := we.join(n.addr()); err != nil {
				t.Fatal(err)
			}
		}
		medium.network.SetFaults(memberlisttest.Faults{Jitter: 100 * time.Microsecond})
		medium.network.SetLink(a.name(), b.name(), memberlisttest.Faults{Latency: 2 * time.Millisecond})
		began := time.Now()
		p, err := we.list.Between(t.Context(), a.name(), b.name())
		if err != nil || (p.RTT-2*time.Millisecond).Abs() > 300*time.Microsecond || time.Since(began) > time.Second {
			t.Errorf("after %v: %v, %v", time.Since(began), p, err)
		}
		t.Log(p)
		if got, err := layer.Of(we.list).PeerProbes(t.Context(), a.name(), probelog.Request{Kind: probelog.Tail}.Encode()); err != nil || len(got) > 0 {
			t.Errorf("the request for a log: %x, %v; want a bare ack", got, err)
		}
		medium.cut(a, b)
		p, err = we.list.Between(t.Context(), a.name(), b.name())
		if err != nil || p.Lost != p.Sent {
			t.Errorf("after a cut: %#v, %v", p, err)
		}
	})
}
