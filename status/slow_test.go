package status_test

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

// The requests of "memberlist map", and of "memberlist map -since 6h -timeout 1m".
const (
	usualLook = "/v1/map?by=group&cells=yes&fit=16&since=10m&wait=6.666s"
	longLook  = "/v1/map?by=group&cells=yes&fit=16&since=6h&wait=40s"
)

// A packet takes one of these times, so a round trip takes 1 ms or 100 ms.
const (
	quickPacket = 500 * time.Microsecond
	slowPacket  = 50 * time.Millisecond
)

// layout places the members n0, n1 and so on. Member i is in the rack i % racks, and rack r is in
// the zone r % zones. Without zones the racks are networks of untagged members.
type layout struct{ members, racks, zones int }

func (l layout) String() string {
	return fmt.Sprintf("%d members in %d racks and %d zones", l.members, l.racks, l.zones)
}

func (l layout) group(n *memberlist.Node) string {
	i, _ := strconv.Atoi(n.Name[1:])
	if l.zones == 0 {
		return fmt.Sprint("r", i%l.racks)
	}
	return fmt.Sprintf("z%d/r%d", l.zone(i), i%l.racks)
}

func (l layout) zone(member int) int { return member % l.racks % l.zones }

// site is a cluster with a layout. n0 has the Server.
type site struct {
	racks
	layout layout
	lists  []*memberlist.Memberlist
}

func atSite(t *testing.T, l layout, mode status.MapMode, f func(t *testing.T, c *site)) {
	synctest.Test(t, func(t *testing.T) {
		c := &site{layout: l, lists: make([]*memberlist.Memberlist, l.members)}
		c.t = t
		c.Network = memberlisttest.New(memberlisttest.Options{Faults: packetsTake(quickPacket)})
		t.Cleanup(c.Close)
		for i := range c.lists {
			c.startMember(i, 0)
		}
		c.server = status.New(c.lists[0], status.Options{Group: l.group, Map: mode})
		defer c.server.Close()
		f(t, c)
	})
}

func packetsTake(latency time.Duration) memberlisttest.Faults {
	return memberlisttest.Faults{Latency: latency, Jitter: latency / 5}
}

func (c *site) startMember(i, seed int) {
	conf := memberlist.DefaultLANConfig()
	conf.Name = fmt.Sprint("n", i)
	conf.Transport = c.Transport(conf.Name)
	conf.LogOutput = io.Discard
	conf.EnableCompression = false    // it would take much of the test's time
	conf.ProbeHistory = 6 * time.Hour // as in the agent
	list, err := memberlist.Create(conf)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { list.Shutdown() })
	c.lists[i] = list
	if _, err := list.Join([]string{c.lists[seed].LocalNode().Address()}); err != nil {
		c.t.Fatal(err)
	}
}

// setLatency changes the links of a place, which is "host" (n1), "zone" (z1) or "network".
func (c *site) setLatency(place string, latency time.Duration) {
	inPlace := func(i int) bool {
		switch place {
		case "host":
			return i == 1
		case "zone":
			return c.layout.zone(i) == 1
		}
		return true
	}
	for a := range c.lists {
		for b := range c.lists {
			if inPlace(a) || inPlace(b) {
				c.SetLink(fmt.Sprint("n", a), fmt.Sprint("n", b), packetsTake(latency))
			}
		}
	}
}

// expect makes a request, and checks its findings and how long it has waited.
func (c *site) expect(request, want string, limit time.Duration) {
	c.t.Helper()
	began := time.Now()
	got := inShort(read[status.Map](&c.racks, request).Findings)
	if waited := time.Since(began); got != want || waited > limit {
		c.t.Errorf("%q after %v, want %q within %v", got, waited, want, limit)
	}
}

func inShort(findings []linkmap.Finding) string {
	var all []string
	for _, f := range findings {
		all = append(all, fmt.Sprint(f.Symptom, " ", f.Kind, f.Where, f.Other))
	}
	return strings.ReplaceAll(strings.Join(all, ", "), " []", "")
}

type slowPlace struct {
	layout      layout
	place, want string
}

var slowPlaces = []slowPlace{
	{layout{6, 3, 3}, "zone", "slow group[z1/r1]"},
	{layout{3, 1, 0}, "host", "slow host[n1]"},
	{layout{3, 1, 0}, "network", "slow link[r0] [r0]"},
	{layout{4, 1, 0}, "host", "slow host[n1]"}, // it has half of the probes
	{layout{7, 1, 0}, "host", "slow host[n1]"},
	{layout{7, 1, 0}, "network", "slow link[r0] [r0]"},
	{layout{8, 8, 0}, "host", "slow host[n1]"},
	{layout{8, 8, 0}, "network", "slow network[]"},
	{layout{12, 3, 3}, "host", "slow host[n1]"},
	{layout{12, 3, 3}, "zone", "slow group[z1/r1]"},
	{layout{12, 3, 3}, "network", "slow network[]"},
}

// The map is dropped a minute after a request, so each of these requests begins a new one.
func TestFirstLookNamesWhatBecameSlowMinutesAgo(t *testing.T) {
	testkit.Slow(t)
	for _, tt := range testkit.Sample(t, slowPlaces, slowPlaces[:2]) {
		t.Run(fmt.Sprint(tt.place, " of ", tt.layout), func(t *testing.T) {
			atSite(t, tt.layout, "", func(t *testing.T, c *site) {
				time.Sleep(10 * time.Minute)
				c.expect(usualLook, "", 2*time.Second)
				c.setLatency(tt.place, slowPacket)
				time.Sleep(3 * time.Minute)
				c.expect(usualLook, tt.want, 2*time.Second)
			})
		})
	}
}

func TestLongLookNamesWhatBecameSlowHoursAgo(t *testing.T) {
	testkit.Long(t)
	const longWait = 40*time.Second + 100*time.Millisecond
	for _, tt := range slowPlaces {
		t.Run(fmt.Sprint(tt.place, " of ", tt.layout), func(t *testing.T) {
			atSite(t, tt.layout, "", func(t *testing.T, c *site) {
				time.Sleep(35 * time.Minute)
				c.setLatency(tt.place, slowPacket)
				time.Sleep(30 * time.Minute)
				c.expect(longLook, tt.want, longWait)
				time.Sleep(90 * time.Minute)
				c.expect(longLook, tt.want, longWait)
				for range 6 { // the same map goes on
					time.Sleep(30 * time.Second)
					c.expect(usualLook, tt.want, 0)
				}
			})
		})
	}
}

func TestSlowZoneOfSmallRacksRaisesOneAlert(t *testing.T) {
	testkit.Slow(t)
	layouts := []layout{{9, 9, 3}, {24, 24, 3}, {40, 21, 3}}
	for _, l := range testkit.Sample(t, layouts, layouts[:1]) {
		t.Run(l.String(), func(t *testing.T) {
			atSite(t, l, status.MapAlways, func(t *testing.T, c *site) {
				time.Sleep(6 * time.Minute)
				c.setLatency("zone", slowPacket)
				time.Sleep(3 * time.Minute)
				c.expect(usualLook, "slow group[z1]", 0)
				got := c.events("trouble", "recovered")
				if len(got) != 1 || !strings.HasPrefix(got[0], "trouble: group z1 is slow") {
					t.Errorf("events: %q", got)
				}
			})
		})
	}
}

// usualWait is the longest that usualLook may take: its parameter wait, and one more look at the map.
const usualWait = 6666*time.Millisecond + 50*time.Millisecond

func TestFirstLookNamesWhatBecameSlowHalfAnHourAgo(t *testing.T) {
	testkit.Slow(t)
	for _, tt := range testkit.Sample(t, slowPlaces, slowPlaces[1:3]) {
		if tt.place == "network" && tt.layout.racks == tt.layout.members {
			continue // within the wait, only some of these links get enough older probes
		}
		t.Run(fmt.Sprint(tt.place, " of ", tt.layout), func(t *testing.T) {
			atSite(t, tt.layout, "", func(t *testing.T, c *site) {
				time.Sleep(15 * time.Minute)
				c.setLatency(tt.place, slowPacket)
				time.Sleep(30 * time.Minute)
				c.expect(usualLook, tt.want, usualWait)
			})
		})
	}
}

func TestFirstLookDoesNotNameALinkThatWasBrieflyFaster(t *testing.T) {
	testkit.Slow(t)
	atSite(t, layout{members: 3, racks: 1}, "", func(t *testing.T, c *site) {
		c.setLatency("network", slowPacket)
		time.Sleep(35 * time.Minute)
		c.setLatency("network", quickPacket)
		time.Sleep(5 * time.Minute)
		c.setLatency("network", slowPacket)
		time.Sleep(time.Minute)
		for range 10 {
			time.Sleep(2 * time.Minute) // each look begins a new map
			c.expect(usualLook, "", usualWait)
		}
	})
}

// Each of these waits is too short for the history that a first look would like to have.
func TestFirstLookKeepsToItsWait(t *testing.T) {
	testkit.Slow(t)
	atSite(t, layout{members: 3, racks: 1}, "", func(t *testing.T, c *site) {
		time.Sleep(45 * time.Minute)
		for _, tt := range []struct {
			wait    time.Duration
			pending int // of the ten minutes that the map shows
		}{
			{wait: 0, pending: 3},
			{wait: 300 * time.Millisecond, pending: 0}, // as on the page
			{wait: time.Second, pending: 0},
		} {
			time.Sleep(2 * time.Minute) // the map is dropped
			began := time.Now()
			m := read[status.Map](&c.racks, fmt.Sprint("/v1/map?wait=", tt.wait))
			if waited := time.Since(began); waited > tt.wait {
				t.Errorf("wait=%v: the answer took %v, want no more than the wait", tt.wait, waited)
			}
			if m.Coverage.Pending != tt.pending {
				t.Errorf("wait=%v: %d logs are pending, want %d", tt.wait, m.Coverage.Pending, tt.pending)
			}
		}
	})
}
