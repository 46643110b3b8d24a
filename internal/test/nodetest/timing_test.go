package nodetest

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// The package test/compat/timing compares the same moments with hashicorp/memberlist.

// talker always has a broadcast.
type talker struct {
	memberlist.NopDelegate
	asked, told atomic.Bool
}

func (d *talker) NotifyMsg([]byte) { d.told.Store(true) }

func (d *talker) GetBroadcasts(int, int) [][]byte {
	d.asked.Store(true)
	return [][]byte{[]byte("one"), []byte("two")}
}

func TestGracePeriodAfterJoin(t *testing.T) {
	type node = *memberlist.Memberlist
	for name, tc := range map[string]struct {
		act         func(seed, joiner node)
		asked, told bool // within the period
	}{
		"nothing":        {func(_, _ node) {}, false, false},
		"GossipSoon":     {func(_, m node) { m.GossipSoon() }, true, true},
		"UpdateNode":     {func(_, m node) { m.UpdateNode(time.Millisecond) }, true, true},
		"SendBestEffort": {func(seed, m node) { seed.SendBestEffort(m.LocalNode(), make([]byte, 500)) }, false, true},
		"SendReliable":   {func(seed, m node) { seed.SendReliable(m.LocalNode(), []byte("direct")) }, false, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var users [2]talker
			seed, joiner := Pair(t, func(i int, c *memberlist.Config) { c.Delegate, c.Wires = &users[i], 2 })
			seed.GossipSoon()
			tc.act(seed, joiner)
			d := &users[1]
			time.Sleep(190 * time.Millisecond)
			if d.asked.Load() != tc.asked || d.told.Load() != tc.told {
				t.Errorf("%s: within the period GetBroadcasts %v, NotifyMsg %v", name, d.asked.Load(), d.told.Load())
			}
			time.Sleep(20 * time.Millisecond)
			if !d.asked.Load() || !d.told.Load() {
				t.Errorf("%s: after the period GetBroadcasts %v, NotifyMsg %v", name, d.asked.Load(), d.told.Load())
			}
		})
	}
}

func TestNilQueueIsEmpty(t *testing.T) {
	var q *memberlist.TransmitLimitedQueue
	if msgs := q.GetBroadcasts(3, 1400); msgs != nil || q.NumQueued() != 0 {
		t.Errorf("%q, %d queued", msgs, q.NumQueued())
	}
}

func TestNoMemberListsANodeAfterLeave(t *testing.T) {
	for _, timeout := range []time.Duration{0, 10 * time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			nodes := Group(t, new(memberlist.MockNetwork), 16, nil)
			time.Sleep(20 * time.Second)
			began := time.Now()
			if err := nodes[0].Leave(timeout); err != nil || time.Since(began) > 100*time.Millisecond {
				t.Errorf("Leave(%v): %v after %v", timeout, err, time.Since(began))
			}
			if i := slices.IndexFunc(nodes, func(m *memberlist.Memberlist) bool { return Find(m, "a") != nil }); i >= 0 {
				t.Errorf("Leave(%v): %v lists the node", timeout, nodes[i])
			}
		})
	}
}

func TestLeaveDoesNotWaitLongForASilentMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := Group(t, new(memberlist.MockNetwork), 8, nil)
		time.Sleep(20 * time.Second)
		nodes[7].Shutdown()
		began := time.Now()
		if err := nodes[0].Leave(0); err != nil || time.Since(began) > 600*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// flooder sends each of its messages once, and counts those that it gets.
type flooder struct {
	memberlist.NopDelegate
	left, got, gotAtLeave atomic.Int64
}

func (d *flooder) NotifyMsg([]byte)             { d.got.Add(1) }
func (d *flooder) NotifyLeave(*memberlist.Node) { d.gotAtLeave.Store(d.got.Load()) }

func (d *flooder) GetBroadcasts(int, int) (msgs [][]byte) {
	for len(msgs) < 20 && d.left.Add(-1) >= 0 {
		msgs = append(msgs, []byte("message"))
	}
	return msgs
}

func TestGracePeriodLosesNoMessageAndKeepsTheOrder(t *testing.T) {
	for _, messages := range []int64{2, 100} {
		synctest.Test(t, func(t *testing.T) {
			var users [2]flooder
			users[1].left.Store(messages)
			a, b := Pair(t, func(i int, c *memberlist.Config) {
				c.Delegate, c.Events, c.Wires, c.HandoffQueueDepth = &users[i], &users[i], 2, 64
			})
			b.GossipSoon()
			time.Sleep(40 * time.Millisecond)
			b.Leave(0)
			if a.NumMembers() != 1 || users[0].gotAtLeave.Load() != messages {
				t.Errorf("%d members, and %d of %d messages before NotifyLeave", a.NumMembers(), users[0].gotAtLeave.Load(), messages)
			}
		})
	}
}

func TestLeaveAndUpdateNodeAllowForLatency(t *testing.T) {
	for _, tc := range []struct{ latency, gossip time.Duration }{
		{60 * time.Millisecond, 200 * time.Millisecond}, {5 * time.Millisecond, 10 * time.Millisecond}, {time.Millisecond, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: tc.latency}})
			t.Cleanup(network.Close)
			var users [4]UserDelegate
			nodes := Group(t, new(memberlist.MockNetwork), len(users), func(i int, c *memberlist.Config) {
				c.Transport, c.Delegate, c.Wires, c.GossipInterval = network.Transport(c.Name), &users[i], 2, tc.gossip
			})
			time.Sleep(2 * time.Minute)
			users[0].SetMeta("new")
			nodes[0].UpdateNode(0)
			if i := slices.IndexFunc(nodes, func(m *memberlist.Memberlist) bool { return string(Find(m, "a").Meta) != "new" }); i >= 0 {
				t.Errorf("%+v: %v lacks the metadata", tc, nodes[i])
			}
			nodes[0].Leave(0)
			if i := slices.IndexFunc(nodes, func(m *memberlist.Memberlist) bool { return Find(m, "a") != nil }); i >= 0 {
				t.Errorf("%+v: %v lists the node", tc, nodes[i])
			}
		})
	}
}
