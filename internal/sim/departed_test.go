//go:build !race

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Members that have left or failed stay in the list until they are reaped, but they cannot confirm a suspicion.

// departure is a change after which the cluster has its final size.
type departure struct {
	name     string
	gone     func(size int) int // how many members go
	replaced bool               // a member with a new name joins for each
	end      func(*Cluster, *Node)
}

var departures = []departure{
	{"a leave", func(int) int { return 1 }, false, (*Cluster).leave},
	{"a kill", func(int) int { return 1 }, false, (*Cluster).kill},
	{"a rollout", func(size int) int { return size }, true, (*Cluster).leave},
	{"a scale-down", func(int) int { return 5 }, false, (*Cluster).leave},
}

// run returns the cluster 5 s after the change. The members that have gone are its first nodes.
func (d departure) run(size int, seed uint64, params func(*swim.Params)) *Cluster {
	gone := d.gone(size)
	o := Options{Nodes: size + gone, Seed: seed, Link: LocalLink, Warm: true, Check: true, Params: params}
	if d.replaced {
		o.Absent = gone
	}
	c := New(o)
	c.Run(10 * c.Nodes[0].Params.ProbeInterval)
	for i, n := range c.Nodes[:gone] {
		if d.replaced {
			c.restart(c.Nodes[size+i], false)
			c.Run(time.Second)
		}
		d.end(c, n)
		c.Run(time.Second)
	}
	c.Run(4 * time.Second)
	return c
}

// medianDetection returns the time until no member lists a silent host, as the median of five runs.
func (d departure) medianDetection(t *testing.T, size int, params func(*swim.Params)) time.Duration {
	var times []time.Duration
	for seed := range uint64(5) {
		c := d.run(size, seed, params)
		falseDeaths := c.countDeaths()
		silent := c.Nodes[len(c.Nodes)-1]
		c.crash(silent)
		start := c.Net.Now()
		c.RunUntil(5*time.Minute, 100*time.Millisecond, func() bool {
			know, of := c.knowGone(nil, silent)
			return know == of
		})
		times = append(times, c.Net.Now()-start)
		if c.Err() != nil || *falseDeaths > 0 {
			t.Errorf("seed %d: broken rule = %v, false positives = %d; want none", seed, c.Err(), *falseDeaths)
		}
	}
	return durationQuantile(times, 0.5)
}

func TestDepartedMembersDoNotDelayDetection(t *testing.T) {
	testkit.Slow(t)
	noChange := departure{gone: func(int) int { return 0 }}
	for profile, params := range map[string]func(*swim.Params){"LAN": nil, "WAN": wanTiming} {
		for size := 2; size <= 5; size++ {
			t.Run(fmt.Sprint(profile, " of ", size), func(t *testing.T) {
				usual := noChange.medianDetection(t, size, params)
				for _, d := range departures {
					got := d.medianDetection(t, size, params)
					t.Logf("%v after %s, and usually %v", got, d.name, usual)
					if limit := usual * 4 / 3; got > limit {
						t.Errorf("after %s a silent host is removed in %v; want %v at most", d.name, got, limit)
					}
				}
			})
		}
	}
}

// The timeout still grows with the whole list, because the members that seem gone may be behind a partition.
func TestDepartedMembersStillLengthenTheShortestTimeout(t *testing.T) {
	for size := 2; size <= 3; size++ {
		c := warmCluster(40, 1, LocalLink, nil)
		for _, n := range c.Nodes[size:] {
			c.leave(n)
		}
		c.Run(3 * time.Second)
		got := c.secondsUntilGone((*Cluster).crash, c.Nodes[:1])
		shortest := c.Nodes[1].Params.ShortestSuspicion(40).Seconds()
		if got < shortest || got > shortest+3 {
			t.Errorf("%d of 40 members remove a silent host in %.1f s; want %.1f to %.1f s", size, got, shortest, shortest+3)
		}
	}
}
