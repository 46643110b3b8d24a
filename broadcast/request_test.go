package broadcast

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestFewMembersDialTheSenderOfAMessageThatAllLack(t *testing.T) {
	for _, size := range []int{3, 33, 200} {
		var nodes []*memberlist.Node
		for i := range size {
			nodes = append(nodes, &memberlist.Node{Name: fmt.Sprint("m", i)})
		}
		now, rng := time.Unix(1e9, 0), rand.New(rand.NewPCG(1, 2))
		dials := 0
		for _, n := range nodes[1:] {
			c := newCore(now, sender{name: n.Name}, rng.IntN)
			c.room = 1000
			c.setMembers(now, nodes, nodes)
			c.history.learn(now, c.history.of(sender{name: "m0"}), 1, now)
			for range 3 * tcpShare {
				c.sendRequests(now.Add(askAfter))
			}
			for _, s := range c.sends {
				if s.to == "m0" && s.overTCP {
					dials++
				}
			}
		}
		if dials < 2 || dials > 24 {
			t.Errorf("%d members dial the sender %d times", size, dials)
		}
	}
}
