package sim

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func mustWatch(t *testing.T, c *Cluster, n *Node, p swim.WatchParams) swim.Watch {
	t.Helper()
	w, err := n.Core.Watch(c.now(n), "n0", p)
	if err != nil {
		t.Fatal(err)
	}
	c.perform(n)
	return w
}

func TestWatchFollowsTheMember(t *testing.T) {
	phi, patient := swim.WatchParams{Phi: 8}, swim.WatchParams{Timeout: time.Hour}
	for _, tc := range []struct {
		fault string
		p     swim.WatchParams
		want  string
	}{
		{"crash n0", phi, "phi"},
		{"crash n0", swim.WatchParams{}, "timeout"},
		{"crash n0 for=90s", patient, "dead answer"},
		{"crash n0 for=90s moved", phi, "phi answer"},
		{"crash n0 for=1s moved", phi, "phi answer"},
		{"leave n0 for=10s", patient, "left answer"},
		{"pause n0 for=2s stopped", phi, "phi answer"},
		{"pause n1 for=5s stopped", phi, ""},
	} {
		plan, err := ParseCase("cluster nodes=4 seed=1 ends=3m\n10s " + tc.fault)
		if err != nil {
			t.Fatal(err)
		}
		c := New(Options{Nodes: 4, Seed: 1, Link: LocalLink, Warm: true, Check: true})
		var got []string
		c.OnWatch = func(x swim.WatchChange) {
			e := x.Event
			got = append(got, e.By)
			t.Logf("%s: %s after %v", tc.fault, e.By, e.Silent)
			if e.By == "phi" && e.Silent > 700*time.Millisecond {
				t.Error("too late")
			}
		}
		mustWatch(t, c, c.Nodes[1], tc.p)
		c.Schedule(plan.Faults[0])
		c.Run(plan.Ends)
		if strings.Join(got, " ") != tc.want || c.Err() != nil {
			t.Errorf("%s: %q, %v; want %q", tc.fault, got, c.Err(), tc.want)
		}
	}
}

// A false alarm is an answer and then k rounds in a row that lose the ping or the ack.
func TestWatchFalseAlarmsAreAsCalculated(t *testing.T) {
	testkit.Long(t)
	if testkit.RaceEnabled {
		t.Skip("four virtual days in one goroutine")
	}
	for _, tc := range []struct {
		loss       float64
		p          swim.WatchParams
		kMin, kMax float64
	}{
		{0.01, swim.WatchParams{Phi: 8}, 5, 5},
		{0.05, swim.WatchParams{Phi: 8}, 5, 6}, // the limit wanders around 605 ms
		{0.05, swim.WatchParams{Phi: 8, Pause: 150 * time.Millisecond}, 4, 4},
		{0.05, swim.WatchParams{Timeout: 350 * time.Millisecond}, 3, 3},
	} {
		link := LocalLink
		link.Loss = tc.loss
		c := New(Options{Nodes: 2, Seed: 1, Link: link, Warm: true})
		alarms := 0.0
		c.OnWatch = func(x swim.WatchChange) {
			if !x.Event.Up {
				alarms++
			}
		}
		mustWatch(t, c, c.Nodes[1], tc.p)
		c.Run(24 * time.Hour)
		q := 1 - (1-tc.loss)*(1-tc.loss)
		lo, hi := 864000*(1-q)*math.Pow(q, tc.kMax), 864000*(1-q)*math.Pow(q, tc.kMin)
		t.Logf("%+v: %v alarms, calculated %.3g to %.3g", tc, alarms, lo, hi)
		if alarms < lo-3*math.Sqrt(lo) || alarms > hi+3*math.Sqrt(hi) {
			t.Error("off by more than three deviations")
		}
	}
}

func TestWatchCostIsBounded(t *testing.T) {
	const nodes = 200
	// No regular probes, because they would make the member suspect before the watches go down.
	c := New(Options{Nodes: nodes, Seed: 1, Link: LocalLink, Warm: true, Params: func(p *swim.Params) { p.ProbeInterval = 1000 * time.Hour }})
	for _, n := range c.Nodes[1:] {
		for range 10 {
			mustWatch(t, c, n, swim.WatchParams{Interval: swim.MinWatchInterval, Timeout: swim.MinWatchInterval})
		}
	}
	c.Run(10 * time.Second)
	pings, probes := c.messages[wire.TypePing]/10, 0
	c.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceProbeStart && e.Node == "n0" {
			probes++
		}
	}
	c.Net.Pause(0, true)
	c.Run(time.Second)
	t.Logf("%d pings a second, %d probes of the silent member", pings, probes)
	if pings < 900 || pings > 1000 {
		t.Errorf("%d pings a second, want 900 to 1,000", pings)
	}
	if probes < 3 || probes > 20 {
		t.Errorf("%d probes of the silent member, want 3 to 20", probes)
	}
}

func TestWatchLeavesGossipAndHealthAlone(t *testing.T) {
	c := New(Options{Nodes: 2, Seed: 1, Link: LocalLink, Warm: true, Params: func(p *swim.Params) { p.ProbeInterval, p.GossipInterval = 1000*time.Hour, 0 }})
	c.OnTrace = func(_ *Node, e swim.TraceEvent) {
		if e.Kind == swim.TraceHealth {
			t.Error("the health score has changed")
		}
	}
	c.updateMeta(c.Nodes[0], 1)
	c.updateMeta(c.Nodes[1], 1)
	mustWatch(t, c, c.Nodes[1], swim.WatchParams{Timeout: time.Hour})
	c.Run(5 * time.Second)
	c.crash(c.Nodes[0])
	c.Run(5 * time.Second)
	if n := c.messages[wire.TypeAlive]; n > 1 {
		t.Errorf("the update was sent %d times, want it in one ack at most", n)
	}
}
