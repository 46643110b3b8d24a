package nodetest_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// selectOne selects the member "m7", and counts.
type selectOne struct{ calls, nodes atomic.Int64 }

func (s *selectOne) SelectNodes(nodes []*memberlist.NodeState) (selected []*memberlist.NodeState, preferred *memberlist.NodeState) {
	s.calls.Add(1)
	s.nodes.Store(int64(len(nodes)))
	for _, n := range nodes {
		if n.Name == "m7" {
			selected = append(selected, n)
		}
	}
	return selected, nil
}

// talkative always has a broadcast.
type talkative struct{ nodetest.MsgFunc }

func (talkative) GetBroadcasts(int, int) [][]byte { return [][]byte{{1}} }

func TestALargeTableIsSeldomCopiedForSelectNodes(t *testing.T) {
	for _, tt := range []struct {
		members     int
		least, most int64 // calls in 20 s, with 99 to 101 rounds of gossip
	}{{999, 98, 1000}, {2000, 8, 11}, {12_000, 2, 2}} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			d := new(selectOne)
			c.NodeSelection, c.Delegate = d, talkative{func([]byte) {}}
			c.ProbeInterval, c.PushPullInterval, c.GossipInterval = 0, 0, 200*time.Millisecond
			m := nodetest.Start(t, c)
			var others []*swim.Record
			for i := range tt.members - 1 {
				others = append(others, &swim.Record{Node: swim.Node{Name: fmt.Sprint("m", i), Addr: []byte{10, 0, 0, 1}, Port: 7946}})
			}
			nodetest.PartOf[driver.Driver](m).Step(func(s *core.Core, now time.Time) {
				s.Know(now, others)
				s.Expire(now) // begins the rounds for the Delegate again
			})
			time.Sleep(2 * time.Second)
			tap.Take()
			d.calls.Store(0)
			time.Sleep(20 * time.Second)
			if got := d.calls.Load(); got < tt.least || got > tt.most {
				t.Errorf("%d members: %d calls, want %d to %d", tt.members, got, tt.least, tt.most)
			}
			packets := tap.Take()
			if len(packets) < 50 {
				t.Errorf("%d members: only %d packets", tt.members, len(packets))
			}
			for _, p := range packets {
				if p.To.Name != "m7" {
					t.Fatalf("%d members: gossip to %s, which is not selected", tt.members, p.To.Name)
				}
			}
			nodetest.Feed(m, nodetest.Alive(*testkit.Alive("newcomer", 1, 1)))
			time.Sleep(1300 * time.Millisecond)
			if got := d.nodes.Load(); got != int64(tt.members+1) {
				t.Errorf("%d members: a second after a join the delegate has seen %d", tt.members, got)
			}
		})
	}
}
