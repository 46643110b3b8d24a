package nodetest_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// The first letter of a member's metadata is its zone.
func TestGossipPrefersTheZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, tap := nodetest.TapConfig("self")
		user := &nodetest.UserDelegate{Meta: []byte("a"), Broadcasts: func(int, int) [][]byte { return [][]byte{{1}} }}
		var asked atomic.Int64
		var list atomic.Pointer[memberlist.Memberlist]
		conf.Delegate, conf.GossipInterval = user, 200*time.Millisecond
		conf.Zone = func(n *memberlist.Node) string {
			if m := list.Load(); m != nil {
				m.ViewHash() // takes the lock
			}
			asked.Add(1)
			return string(n.Meta[:1])
		}
		m := nodetest.Start(t, conf)
		list.Store(m)
		const members = 2 * driver.ZoneBatch
		zoneOf := map[string]string{}
		for i := range members {
			a := nodetest.Alive(nodetest.CrowdMember(i, 1))
			a.Alive.Meta = []byte{"abc"[i%3]}
			zoneOf[string(a.Alive.Node)] = string(a.Alive.Meta)
			nodetest.Feed(m, a)
		}
		check := func(zone string, calls int64) {
			t.Helper()
			time.Sleep(time.Second)
			nodetest.PartOf[driver.Driver](m).Step(func(s *core.Core, _ time.Time) { s.ForgetUpdates() }) // only the Delegate's broadcasts remain
			tap.Take()
			time.Sleep(30 * time.Second)
			packets := tap.Take()
			all := len(packets)
			near := len(slices.DeleteFunc(packets, func(p nodetest.TapPacket) bool { return zoneOf[p.To.Name] != zone }))
			if 3*near < 2*all || near == all || asked.Load() != calls {
				t.Errorf("%d of %d packets went to zone %s, after %d calls, want %d", near, all, zone, asked.Load(), calls)
			}
		}
		check("a", 1+members)
		user.Meta = []byte("b")
		m.UpdateNode(time.Nanosecond)
		check("b", 2+members)
	})
}
