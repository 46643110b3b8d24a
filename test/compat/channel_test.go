package compat

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// Two members with a channel meet through one of v0.7.0, whose push/pulls lose the flag.
func TestChannelBesideUnmodifiedMember(t *testing.T) {
	bubble(t, func(t *testing.T) {
		medium := newMemory()
		c := newCluster(t, medium, modes[0], fakePace, proportion{3, 1, ours})
		defer c.close()
		c.start()
		they, we := c.of(theirs)[0].(*theirNode), c.of(ours)
		without := we[2].(*ourNode)
		var received atomic.Int32
		var channels []*memberlist.Channel
		for _, n := range we[:2] {
			channel, err := n.(*ourNode).list.OpenChannel(func([]byte) { received.Add(1) })
			if err != nil {
				t.Fatal(err)
			}
			channels = append(channels, channel)
		}
		for _, n := range we {
			if err := n.join(they.addr()); err != nil {
				t.Fatal(err)
			}
			c.wait(5 * time.Second)
		}
		for i, channel := range channels {
			for _, msg := range [][]byte{{1}, make([]byte, 60_000)} {
				for to, want := range map[node]error{we[1-i]: nil, they: memberlist.ErrNoChannel, without: memberlist.ErrNoChannel} {
					if err := channel.Send(&memberlist.Node{Name: to.name()}, msg); !errors.Is(err, want) {
						t.Errorf("from %s to %s: %v, want %v", we[i].name(), to.name(), err, want)
					}
				}
			}
			c.wait(time.Second)
		}
		if unknown := they.b.logSince(mark{}, "(18)"); received.Load() != 4 || len(unknown) > 0 {
			t.Errorf("%d of 4 messages have arrived; v0.7.0 has logged %q", received.Load(), unknown)
		}
		c.eventually(time.Second, "agreement", agree(c.nodes))
	})
}
