package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
)

// This file decides when a probe starts, and which member it probes.

// probeRound probes the next member. Rounds keep to a grid of one ProbeInterval. Those
// missed while this process did not run are left out.
func (c *Core) probeRound(now, due time.Time) {
	if c.p.ProbeInterval <= 0 {
		return
	}
	next := due.Add(c.p.ProbeInterval)
	if missed := now.Sub(next); missed > 0 {
		next = next.Add(missed.Truncate(c.p.ProbeInterval) + c.p.ProbeInterval)
	}
	c.timers.Set(now, &c.rounds[roundProbe], next)
	c.catchUp(now)
	c.maintainConns(now)
	c.forwardFailures(now)
	c.refutePreemptively(now)
	c.repairBroadcasts(now)
	c.checkSilentStale(now)
	c.extraStarted = 0
	if c.health.Score() > 0 && c.IsOnlySeed() { // no ack will lower the score
		c.adjustHealth(-1)
	}
	if n := c.heal.InPlaceOfProbe(now); n != nil {
		c.sendReconnectPing(now, n)
	}
	if c.awaitsLastRound(now) || c.health.SkipsRound(due) {
		return
	}
	m := c.coordinatedTarget(now, c.self)
	if m == nil || !c.mayProbe(m) {
		m = c.randomTarget()
	}
	if m != nil {
		c.startProbeWithGrace(now, m, c.health.Grace(now.Sub(due)))
		c.roundsProbe = detailsOf(m).probe
		if !c.isVerified(now, m) {
			// Invented members could use up the probes, and crashes would be noticed minutes late.
			for _, m := range c.table.Pick(1, c.rng, func(m *member) bool { return c.mayProbe(m) && c.isVerified(now, m) }) {
				c.startProbe(now, m)
			}
		}
	}
	c.standIn(now)
}

// coordinatedTarget returns the member that prober has to probe in this interval, or nil
// if there is none. In one interval all probers use the same distance: each
// probes the member that far after it in the order of ranks. So together they probe each
// member once. The distance follows from the wall clock.
//
//	           rank  0   1   2   3   4   5
//	interval 7       └───────┴─► distance 2: 0 probes 2, 1 probes 3, ...
//	interval 8       └───────────────┴─► distance 4
//
// The distance takes all n-1 values, in an order that depends only on n. So each member
// probes every other one within n-1 intervals. This bound makes the round robin of SWIM,
// section 4.3, unnecessary. With random targets a member would have no prober in an interval
// with probability 1/e, and in five intervals with 0.7 %: these would be the slowest
// detections. Nodes whose clocks or tables differ choose targets that are as good as random.
//
// Members that are gone count at first, so that the distances stay the same while members
// leave. If the target is gone, the same rule chooses among the present members.
func (c *Core) coordinatedTarget(now time.Time, prober *member) *member {
	t := &c.table
	if t.Live() < 2 || prober == nil || !c.p.Has(swim.MechCoordinated) {
		return nil
	}
	// 2654435761 is prime and larger than any table. So every distance occurs once in n-1
	// rounds, in an irregular order.
	step := uint64(now.UnixNano()/int64(c.p.ProbeInterval)) * 2654435761
	m := t.After(prober, 1+int(step%uint64(t.Len()-1)))
	if m.Gone() {
		m = t.PresentAfter(prober, 1+int(step%uint64(t.Live()-1)))
	}
	return m
}

// randomTarget returns a random member that can be probed, or nil.
func (c *Core) randomTarget() *member {
	for _, m := range c.table.Pick(1, c.rng, c.mayProbe) {
		return m
	}
	return nil
}

func (c *Core) mayProbe(m *member) bool {
	return m != c.self && !m.Gone() && detailsOf(m).probe == nil
}

// extraProbes is how many probes standIn, probeAnother and watches may start in one interval.
const extraProbes = 2

// mayProbeMore reports whether an extra probe is worth its packets. It is not if packets are being
// lost, or acks come late. Nor is it if over a third of the members are suspect and half of all are still alive, as in a
// partition: then few are left to find, and enough to find them.
func (c *Core) mayProbeMore(now time.Time) bool {
	n := c.table.Len()
	partition := c.table.Count(swim.Suspect) > max(gossip.ManySuspects, n/3) && 2*c.table.Count(swim.Alive) >= n
	if c.extraStarted >= extraProbes || partition {
		return false
	}
	losesPackets := c.health.RecentRefutation(now) || c.health.ProbesKeepFailing(now)
	return !losesPackets && !c.health.Overloaded()
}

// standIn takes over the probe of this node's target if that is suspect, because it may have stopped probing. If the
// suspect's target is suspect too, standIn goes on from there. So each alive member still has exactly one alive prober.
// Without standIn, after a fifth of the members have failed at once, one in a hundred of them would have only failed
// probers for three intervals.
func (c *Core) standIn(now time.Time) {
	if !c.p.Has(swim.MechStandIn) || !c.mayProbeMore(now) {
		return
	}
	m := c.coordinatedTarget(now, c.self)
	steps := 0
	for ; m != nil && m.State() == swim.Suspect && steps < standInSteps; steps++ {
		m = c.coordinatedTarget(now, m)
	}
	if steps > 0 && m.State() == swim.Alive && c.mayProbe(m) {
		c.extraStarted++
		c.startProbe(now, m)
	}
}

// standInSteps is how many suspects in a row standIn passes. Among a third of the members, 1 row in 6,000 is longer.
const standInSteps = 8

// probeAnother probes one more member because another has just become suspect. What takes
// one member down (a rack, a switch, a bad release) often takes others too, and this
// finds them sooner. See beginSuspicion for the exceptions.
func (c *Core) probeAnother(now time.Time) {
	if !c.p.Has(swim.MechFollowUp) || c.p.ProbeInterval <= 0 || !c.mayProbeMore(now) {
		return
	}
	if m := c.randomTarget(); m != nil {
		c.extraStarted++
		c.startProbe(now, m)
	}
}

// awaitsLastRound reports whether this round must start no probe, because of that of the last round.
func (c *Core) awaitsLastRound(now time.Time) bool {
	p := c.roundsProbe
	backOff := c.health.BackOff()
	if p == nil || !c.p.Has(swim.MechAdaptiveTimeout) {
		return false
	}
	inFlight := p == detailsOf(p.member).probe
	mayBeAnswered := inFlight && p.member.State() == swim.Alive
	if !mayBeAnswered && now.Sub(p.sent) >= c.health.LongestProbeGap() {
		return false
	}
	if now.Sub(p.sent) < backOff {
		return true
	}
	backsOffUnanswered := backOff > 0 && p.nacks == 0
	return inFlight && (now.Before(p.ackDeadline) || backsOffUnanswered)
}
