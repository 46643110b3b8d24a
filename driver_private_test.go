package memberlist

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// A step raises the score and is then held up while it sends a packet. Meanwhile a later step lowers the score.
func TestSlowStepLeavesNoOldHealthScore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a *Memberlist
		raised := 0
		a, _ = pair(t, func(_ int, c *Config) {
			c.Transport = &hookTransport{c.Transport.(*MockTransport), func(_ []byte, to Address) {
				if to.Addr == "slow:1" {
					raised = a.GetHealthScore()
					time.Sleep(5 * time.Second)
				}
			}}
		})
		time.Sleep(5 * time.Second)
		accusation := wire.Suspect{Incarnation: a.incarnationOf("a"), Node: []byte("a"), From: []byte("b")}
		a.stepDirect(func(s *core.Core, now time.Time) {
			s.Handle(now, &swim.Message{Type: wire.TypePing, From: swim.Endpoint{Host: "slow:1"}})
			s.Handle(now, &swim.Message{Type: wire.TypeSuspect, Suspect: accusation})
		})
		time.Sleep(time.Minute)
		if later := a.GetHealthScore(); raised != 1 || later != 0 {
			t.Errorf("the score is %d after the accusation and %d a minute later, want 1 and 0", raised, later)
		}
	})
}

// R89 (am#5182, weave#1329).
func TestJoiningDeadPeersForDaysLeavesNothingBehind(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		c.ProbeInterval, c.GossipInterval = 0, 0
		m := start(t, c)
		dead := network.NewTransport("dead")
		dead.Shutdown()
		before := testkit.Goroutines()
		for range 500 {
			if n, err := m.Join([]string{"dead/127.0.0.1:2", "127.0.0.1:77"}); n != 0 || err == nil {
				t.Fatal(n, err)
			}
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		if after := testkit.Goroutines(); strings.Count(after, "goroutine ") > strings.Count(before, "goroutine ")+3 {
			t.Errorf("goroutines:\n%s", after)
		}
		members := len(m.table())
		m.mu.Lock()
		defer m.mu.Unlock()
		if len(m.waits) > 0 || members != 1 {
			t.Errorf("%d waits, %d members", len(m.waits), members)
		}
	})
}

// selectOne selects the member "m7", and counts.
type selectOne struct{ calls, nodes atomic.Int64 }

func (s *selectOne) SelectNodes(nodes []*NodeState) (selected []*NodeState, preferred *NodeState) {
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
type talkative struct{ msgFunc }

func (talkative) GetBroadcasts(int, int) [][]byte { return [][]byte{{1}} }

func TestALargeTableIsSeldomCopiedForSelectNodes(t *testing.T) {
	for _, tt := range []struct {
		members     int
		least, most int64 // calls in 20 s, with 99 to 101 rounds of gossip
	}{{999, 98, 1000}, {2000, 8, 11}, {12_000, 2, 2}} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			d := new(selectOne)
			c.NodeSelection, c.Delegate = d, talkative{func([]byte) {}}
			c.ProbeInterval, c.PushPullInterval, c.GossipInterval = 0, 0, 200*time.Millisecond
			m := start(t, c)
			var others []*swim.Record
			for i := range tt.members - 1 {
				others = append(others, &swim.Record{Node: swim.Node{Name: fmt.Sprint("m", i), Addr: []byte{10, 0, 0, 1}, Port: 7946}})
			}
			m.step(func(s *core.Core, now time.Time) {
				s.Know(now, others)
				s.Expire(now) // begins the rounds for the Delegate again
			})
			time.Sleep(2 * time.Second)
			tap.take()
			d.calls.Store(0)
			time.Sleep(20 * time.Second)
			if got := d.calls.Load(); got < tt.least || got > tt.most {
				t.Errorf("%d members: %d calls, want %d to %d", tt.members, got, tt.least, tt.most)
			}
			packets := tap.take()
			if len(packets) < 50 {
				t.Errorf("%d members: only %d packets", tt.members, len(packets))
			}
			for _, p := range packets {
				if p.to.Name != "m7" {
					t.Fatalf("%d members: gossip to %s, which is not selected", tt.members, p.to.Name)
				}
			}
			m.feed(alive(*testkit.Alive("newcomer", 1, 1)))
			time.Sleep(1300 * time.Millisecond)
			if got := d.nodes.Load(); got != int64(tt.members+1) {
				t.Errorf("%d members: a second after a join the delegate has seen %d", tt.members, got)
			}
		})
	}
}

// The first letter of a member's metadata is its zone.
func TestGossipPrefersTheZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, tap := tapConfig("self")
		user := &userDelegate{meta: []byte("a"), broadcasts: func(int, int) [][]byte { return [][]byte{{1}} }}
		var asked atomic.Int64
		var list atomic.Pointer[Memberlist]
		conf.Delegate, conf.GossipInterval = user, 200*time.Millisecond
		conf.Zone = func(n *Node) string {
			if m := list.Load(); m != nil {
				m.ViewHash() // takes the lock
			}
			asked.Add(1)
			return string(n.Meta[:1])
		}
		m := start(t, conf)
		list.Store(m)
		const members = 2 * zoneBatch
		zoneOf := map[string]string{}
		for i := range members {
			a := crowdMember(i, 1)
			a.Alive.Meta = []byte{"abc"[i%3]}
			zoneOf[string(a.Alive.Node)] = string(a.Alive.Meta)
			m.feed(a)
		}
		check := func(zone string, calls int64) {
			t.Helper()
			time.Sleep(time.Second)
			m.step(func(s *core.Core, _ time.Time) { s.ForgetNews() }) // only the Delegate's broadcasts remain
			tap.take()
			time.Sleep(30 * time.Second)
			packets := tap.take()
			all := len(packets)
			near := len(slices.DeleteFunc(packets, func(p tapPacket) bool { return zoneOf[p.to.Name] != zone }))
			if 3*near < 2*all || near == all || asked.Load() != calls {
				t.Errorf("%d of %d packets went to zone %s, after %d calls, want %d", near, all, zone, asked.Load(), calls)
			}
		}
		check("a", 1+members)
		user.meta = []byte("b")
		m.UpdateNode(time.Nanosecond)
		check("b", 2+members)
	})
}
