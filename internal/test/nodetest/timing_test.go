package nodetest

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

// The package interop/timing compares the same moments with hashicorp/memberlist.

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
			if time.Sleep(190 * time.Millisecond); d.asked.Load() != tc.asked || d.told.Load() != tc.told {
				t.Errorf("%s: within the period GetBroadcasts %v, NotifyMsg %v", name, d.asked.Load(), d.told.Load())
			}
			if time.Sleep(20 * time.Millisecond); !d.asked.Load() || !d.told.Load() {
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
