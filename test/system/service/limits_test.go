package service

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/swim"
)

// The members' timers expire at slightly different times, so they disagree for a few seconds around
// each time limit of the protocol. Evenly drawn durations seldom end in those seconds.

// approachLimits gives a third of the day's events a duration near one of the protocol's limits. It
// also adds such a restart, and an outage of another host, which then learns of the stop late.
func approachLimits(rng *rand.Rand, day *scenario.Case) {
	limits := limitsOf(day)
	nearLimit := func() time.Duration {
		spread := oneOf(rng, 2*time.Second, 4*time.Second) // mostly after the limit: no timer is early
		return oneOf(rng, limits...) - spread/8 + upTo(rng, spread)
	}
	for i := range day.Faults {
		f := &day.Faults[i]
		if f.Lasts == 0 || f.Verb == "outage" || rng.IntN(3) > 0 {
			continue
		}
		f.Lasts = nearLimit()
		if f.Verb == "miss" {
			f.Lasts = min(f.Lasts, time.Minute) // the page promises nothing for a longer one
		}
	}
	hosts := rng.Perm(day.Nodes)
	stopped := hosts[1:min(day.Nodes, 2+rng.IntN(4))]
	restart := scenario.Fault{At: upTo(rng, day.Ends), Verb: oneOf(rng, "scale", "scale", "kill"), Lasts: nearLimit()}
	for _, host := range stopped {
		restart.Nodes = []int{host}
		day.Faults = append(day.Faults, restart)
	}
	outage := scenario.Fault{At: restart.At, Verb: "partition", Nodes: hosts[:1], Lasts: 2*time.Second + upTo(rng, 4*time.Second)}
	day.Faults = append(day.Faults, outage)
}

// limitsOf returns the time limits of the protocol with the day's settings.
func limitsOf(day *scenario.Case) []time.Duration {
	w := &world{day: day}
	conf := w.profile()
	shortestSuspicion, longestSuspicion := w.suspicionTimes()
	reaping := conf.GossipToTheDeadTime
	limits := []time.Duration{
		reaping, reaping, reaping, reaping, // the most rules depend on it
		shortestSuspicion, longestSuspicion, shortestSuspicion + reaping,
		swim.LAN().FlapHold, w.lease(), pushPullInterval(conf.PushPullInterval, day.Nodes),
	}
	if day.Nodes <= smallDay { // saves CPU time
		const tombstoneTime = 10 * time.Minute
		limits = append(limits, reaping+tombstoneTime)
	}
	return limits
}

// suspicionTimes returns the shortest and the longest suspicion timeout with the day's settings.
func (w *world) suspicionTimes() (shortest, longest time.Duration) {
	conf := w.profile()
	p := swim.LAN()
	p.ProbeInterval = conf.ProbeInterval
	p.SuspicionMult = conf.SuspicionMult
	p.SuspicionMaxMult = conf.SuspicionMaxTimeoutMult
	_, shortest, longest = p.SuspicionTimes(w.day.Nodes)
	return shortest, longest
}

// pushPullInterval adds one interval for each doubling beyond 32 members.
func pushPullInterval(configured time.Duration, members int) time.Duration {
	interval := configured
	for size := swim.FewMembers; size < members; size *= 2 {
		interval += configured
	}
	return interval
}
