package detect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/target"
)

// withoutStreams marks a scenario with DisableTcpPings. Faults.Loss spares streams,
// so it leads to accusations only without them.
const withoutStreams = ", no TCP pings"

// TestLoss counts members that are declared dead because packets get lost.
func TestLoss(t *testing.T) {
	n := sized(32, 64)
	sideBySide(t)
	for _, tt := range []struct {
		loss      float64
		noStreams bool
	}{{0.2, false}, {0.4, true}} {
		us, them := both(t, options{nodes: n, noStreams: tt.noStreams}, runs(1, 1), func(c *cluster, r *outcome) {
			c.startAll()
			c.countDeaths(r)
			c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: tt.loss})
			c.measure(&r.loads, sized(time.Minute, 2*time.Minute))()
		})
		what := fmt.Sprintf("%.0f %% loss among %d", 100*tt.loss, n)
		if tt.noStreams {
			what += withoutStreams
		}
		row(t, what+": false positives", us.deaths, them.deaths)
		compareTraffic(t, what, us.loads, them.loads)
		target.AtMost(t, what+", bytes", mostPackets*them.loads.mean().bytes, us.loads.mean().bytes)
		if tt.loss <= 0.2 {
			target.AtMost(t, what+", false positives", 0, us.deaths)
		} else if *full && them.deaths > 0 {
			target.AtMost(t, what+", false positives", them.deaths/20, us.deaths)
		}
	}
}

// TestHalfDeaf has members that lose most of what they receive, or send. It counts both errors: events about
// healthy members, and the time for which a useless member stays listed.
func TestHalfDeaf(t *testing.T) {
	n, lasts := sized(50, 100), sized(time.Minute, 3*time.Minute)
	const sick = "n7"
	lossy := memberlisttest.Faults{Latency: latency, Loss: 0.8, StreamLoss: 0.8}
	lossyUDP := memberlisttest.Faults{Latency: latency, Loss: 0.8}
	sideBySide(t)
	for _, tt := range []struct {
		what      string
		sick      string // the name of the member with the fault, if there is one
		noStreams bool
		useless   bool // the sick member must go
		begin     func(c *cluster)
	}{
		{what: "one of %d loses 80 %% of the UDP that it receives", sick: sick, begin: func(c *cluster) { c.network.SetLink(memberlisttest.Any, sick, lossyUDP) }},
		{what: "one of %d loses 80 %% of what it receives", sick: sick, useless: true, begin: func(c *cluster) { c.network.SetLink(memberlisttest.Any, sick, lossy) }},
		{what: "one of %d loses 80 %% of what it sends", sick: sick, useless: true, begin: func(c *cluster) { c.network.SetLink(sick, memberlisttest.Any, lossy) }},
		{what: "one of %d loses 80 %% of what it sends" + withoutStreams, sick: sick, noStreams: true, begin: func(c *cluster) { c.network.SetLink(sick, memberlisttest.Any, lossy) }},
		{what: "10 of %d cannot send to 10 others", begin: func(c *cluster) {
			for _, from := range c.nodes[:10] {
				for _, to := range c.nodes[10:20] {
					c.network.Cut(from.name, to.name)
				}
			}
		}},
	} {
		type result struct {
			healthy, sick int     // joins and leaves that healthy members report about healthy ones, and about the sick one
			listed        float64 // the share of the time for which they list the sick one
			loads         loads
		}
		us, them := both(t, options{nodes: n, noStreams: tt.noStreams}, runs(1, 1), func(c *cluster, r *result) {
			c.startAll()
			c.watch(func(e event) {
				if e.about.name == tt.sick {
					r.sick++
				} else if e.at.name != tt.sick {
					r.healthy++
				}
			})
			defer c.measure(&r.loads, lasts)()
			tt.begin(c)
			r.listed = c.listedShare(c.byName[sick], lasts)
		})
		what := fmt.Sprintf(tt.what, n)
		row(t, what+": events about healthy members / about the sick one", pair(us.healthy, us.sick), pair(them.healthy, them.sick))
		if tt.sick != "" {
			row(t, what+": listed, of the time", fmt.Sprintf("%.0f %%", 100*us.listed), fmt.Sprintf("%.0f %%", 100*them.listed))
		}
		limit := mostPackets
		if tt.useless {
			limit = mostPacketsWhileHidden
		}
		compareTrafficWithin(t, what, us.loads, them.loads, limit)
		target.AtMost(t, what+", events about healthy members", 0, us.healthy)
		events := 0
		if tt.useless {
			events = n - 1
			// internal/sim holds the 10 s, with fixed seeds.
			target.AtMost(t, what+", seconds listed", 20, us.listed*lasts.Seconds())
		}
		if us.sick != events {
			target.Missed(t, what+", events about the sick one", events, us.sick)
		}
	}
}

// mostPacketsWhileHidden replaces mostPackets if a member has a gray failure. All members confirm the loss, and go on
// probing the member, whereas v0.7.0 sends little for as long as it takes the member for dead.
const mostPacketsWhileHidden = 2.4

// listedShare waits for some time, and returns the mean share of it for which the other members list sick.
func (c *cluster) listedShare(sick *node, lasts time.Duration) float64 {
	const step = 100 * time.Millisecond
	listed := 0
	for range lasts / step {
		time.Sleep(step)
		c.mu.Lock()
		for _, n := range c.nodes {
			if n != sick && n.sees[sick] {
				listed++
			}
		}
		c.mu.Unlock()
	}
	return float64(listed) / float64(lasts/step) / float64(len(c.nodes)-1)
}

// TestDeafHalfOfTheTime has a member that receives nothing for 20 s of every 40 s. It must go once, and stay out.
func TestDeafHalfOfTheTime(t *testing.T) {
	const n, sick, half = 64, "n7", 20 * time.Second
	periods := sized(1, 5)
	type result struct {
		events []int // joins and leaves in each run
		loads  loads
	}
	us, them := both(t, options{nodes: n}, runs(1, 3), func(c *cluster, r *result) {
		c.startAll()
		r.events = append(r.events, 0)
		c.watch(func(event) { r.events[len(r.events)-1]++ })
		defer c.measure(&r.loads, time.Duration(periods)*2*half)()
		for range periods {
			c.network.Cut(memberlisttest.Any, sick)
			time.Sleep(half)
			c.network.Mend(memberlisttest.Any, sick)
			time.Sleep(half)
		}
	})
	head(t, fmt.Sprintf("one of %d receives nothing for 20 s of every 40 s", n), current.name, incumbent.name)
	row(t, fmt.Sprintf("joins and leaves in %d s: our worst run, their best", 40*periods), slices.Max(us.events), slices.Min(them.events))
	compareTrafficWithin(t, "meanwhile", us.loads, them.loads, mostPacketsWhileHidden)
	if slices.Min(us.events) != n-1 || slices.Max(us.events) != n-1 {
		t.Errorf("%v events; the target is one at each other member", us.events)
	}
}

// aftermath is how long packets are still counted after a fault has ended.
const aftermath = 10 * time.Second

// TestCutOff takes one member off the network for a while. The member's clock runs on. internal/sim
// tests a process that does not run at all, because all goroutines of a synctest bubble share one
// clock.
func TestCutOff(t *testing.T) {
	const n = 32
	type result struct {
		declared, sick, others int // leave events at the member, about it, and among the others
		back                   times
		loads                  loads
	}
	sideBySide(t)
	for _, off := range []time.Duration{5 * time.Second, time.Minute} {
		us, them := both(t, options{nodes: n}, runs(2, 5), func(c *cluster, r *result) {
			c.startAll()
			sick := c.nodes[3]
			c.watch(func(e event) {
				switch {
				case e.join:
				case e.at == sick:
					r.declared++
				case e.about == sick:
					r.sick++
				default:
					r.others++
				}
			})
			defer c.measure(&r.loads, off+aftermath)()
			c.network.Pause(sick.name)
			time.Sleep(off)
			c.network.Resume(sick.name)
			r.back = append(r.back, c.untilAgreed(time.Now(), 5*time.Minute))
		})
		what, k := fmt.Sprintf("one of %d cut off for %.0f s", n, off.Seconds()), len(us.back)
		mean := func(sum int) string { return fmt.Sprintf("%.3g", float64(sum)/float64(k)) }
		if off == time.Minute {
			row(t, what+": false positives at the others", mean(us.others), mean(them.others))
			row(t, what+": members that it declares dead", mean(us.declared), mean(them.declared))
			row(t, what+": reconverged", us.back, them.back)
		} else {
			row(t, what+": reports of its death", mean(us.sick), mean(them.sick))
		}
		compareTraffic(t, what, us.loads, them.loads)
		target.AtMost(t, what+", false positives at the others", 0, us.others)
		if off < time.Minute {
			target.AtMost(t, what+", leave events at it or about it", 0, us.declared+us.sick)
			target.AtMost(t, what+", reconverged", 0, us.back.most())
		} else if us.declared == 0 {
			target.AtMost(t, what+", reconverged", 3*time.Second, us.back.most())
		}
	}
}

// TestPartition splits a cluster and heals the network. No node calls Join afterwards.
func TestPartition(t *testing.T) {
	const n = 32
	sideBySide(t)
	for _, tt := range []struct {
		minority       int
		outage, target time.Duration
		packets        float64
	}{
		{n / 2, 10 * time.Second, 30 * time.Second, mostPacketsHealing},
		{n / 2, time.Minute, 30 * time.Second, mostPackets},
		{n / 2, 10 * time.Minute, 90 * time.Second, mostPackets},
		{1, time.Minute, 30 * time.Second, mostPackets},
	} {
		if !*full && tt.outage != time.Minute {
			continue
		}
		us, them := both(t, options{nodes: n}, runs(1, 5), func(c *cluster, r *outcome) {
			c.startAll()
			var few []string
			for _, n := range c.nodes[:tt.minority] {
				few = append(few, n.name)
			}
			defer c.measure(&r.loads, tt.outage+aftermath)()
			c.network.Partition(few)
			time.Sleep(tt.outage)
			c.network.Heal()
			r.took = append(r.took, c.untilAgreed(time.Now(), 5*time.Minute))
		})
		what := fmt.Sprintf("%d of %d partitioned for %.0f s", tt.minority, n, tt.outage.Seconds())
		row(t, what+": reconverged", us.took, them.took)
		compareTrafficWithin(t, what, us.loads, them.loads, tt.packets)
		if us.took.most() > tt.target {
			target.Missed(t, what+", worst run", secs(tt.target), secs(us.took.most()))
		}
	}
}
