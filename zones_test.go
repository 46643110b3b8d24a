package memberlist

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
)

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
			m.step(func(s *swim.Core, _ time.Time) { s.ForgetNews() }) // only the Delegate's broadcasts remain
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

func TestStatusAndMetricShowZones(t *testing.T) {
	byMeta := func(n *Node) string { return strings.TrimSpace(string(n.Meta)) }
	for name, tt := range map[string]struct {
		zone   func(*Node) string
		others string // the zone of each other member; this node is in zone a
		status string
		gauge  string
	}{
		"not set":        {nil, "aaaabb", "7 members, healthy", ""},
		"in force":       {byMeta, "aaaabb", "7 members, 5 in its zone, healthy", "5"},
		"small zone":     {byMeta, "aaabbb", "7 members, healthy; its zone is too small to be preferred: it has 4 of the 5 members needed", "0"},
		"some have none": {byMeta, "aaaa  ", "7 members, 5 in its zone, healthy; Zone returns no zone for 2 of the members", "5"},
		"none has one":   {func(*Node) string { return "" }, "aaaabb", "7 members, healthy; Zone has no effect: it returns no zone for this node", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			sink := metertest.NewSink(t)
			synctest.Test(t, func(t *testing.T) {
				conf, _ := tapConfig("self")
				conf.Delegate, conf.Zone = &userDelegate{meta: []byte("a")}, tt.zone
				conf.MetricLabels = []metrics.Label{sink.Label}
				conf.GossipInterval, conf.QueueCheckInterval = 200*time.Millisecond, time.Second
				m := start(t, conf)
				for i, zone := range []byte(tt.others) {
					a := crowdMember(i, 1)
					a.Alive.Meta = []byte{zone}
					m.feed(a)
				}
				time.Sleep(5 * time.Second)
				if _, got, _ := strings.Cut(m.Status().String(), ": "); got != tt.status {
					t.Errorf("the status is %q, want %q", got, tt.status)
				}
			})
			gauge := ""
			for _, line := range sink.Lines() {
				if value, ok := strings.CutPrefix(line, "gauge memberlist.zone.members "); ok {
					gauge = strings.TrimSpace(value)
				}
			}
			if gauge != tt.gauge {
				t.Errorf("the gauge is %q, want %q", gauge, tt.gauge)
			}
		})
	}
}

func TestSlowZoneIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, _ := tapConfig("self")
		lines := new(logLines)
		conf.Logger, conf.LogOutput, conf.ProbeInterval = nil, lines, time.Second
		conf.Zone = func(*Node) string { time.Sleep(2 * blockedAfter); return "" }
		start(t, conf)
		time.Sleep(time.Minute)
		for _, want := range []string{"Zone has been running for", fmt.Sprint("Zone took ", 2*blockedAfter)} {
			if !strings.Contains(lines.text(), want) {
				t.Errorf("no %q in\n%s", want, lines.text())
			}
		}
	})
}
