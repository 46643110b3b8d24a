package linkmap

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
)

// Direction says which packets of Finding.Where are lost. It is empty while that is not known.
type Direction string

const (
	Outbound Direction = "out"
	Inbound  Direction = "in"
	Both     Direction = "both"
)

// leg is the half of a round trip on which a probe's first ping was lost. Zero means not known, or not lost.
type leg uint8

const (
	there leg = iota + 1
	back
)

// matchLegs looks up each lost ping in the log of its target. If it is there, the ack was lost.
func (m *Map) matchLegs(now time.Time) {
	for _, s := range m.sources {
		probes := between(s.sent, m.tick(now.Add(-keptWhole)), m.tick(now))
		for i, p := range probes {
			if p.result != probelog.First && p.lostOn == 0 {
				probes[i].lostOn = m.lostLeg(s, p)
			}
		}
	}
}

// lostLeg returns the leg on which the first ping of p was lost, or 0 if the target's log cannot tell.
func (m *Map) lostLeg(prober *source, p probe) leg {
	target := m.byHash[p.peer]
	if target == nil || !target.answered() {
		return 0
	}
	began := p.at - ticks(normalProbe*m.o.Interval)
	if began < target.logFrom || p.at >= target.logUntil {
		return 0 // the map does not have that part of the log
	}

	before := longestProbe*m.o.Interval + time.Second
	const after = time.Second
	near := between(target.received, p.at-ticks(before), p.at+ticks(after))
	if time.Duration(len(near))*m.o.Interval >= (before+after)*fullLogQuarters/quarters {
		return 0 // the target logs only two pings in an interval, and may have left this one out
	}
	if slices.ContainsFunc(near, func(r probe) bool { return r.peer == prober.hash && r.value == p.value }) {
		return back
	}
	return there
}

// direction tells from the probes that cross the fault which packets it loses.
func (m *Map) direction(f *Finding, probes []observed) Direction {
	var out, in int
	var fromInside, fromOutside []observed // bad probes whose leg is not known
	for _, o := range probes {
		inside := anyHas(f.Where, o.prober)
		switch {
		case !o.bad || inside == anyHas(f.Where, o.target) || !f.touches(o):
		case f.Symptom == Down && o.result < probelog.None: // loss from before the failure
		case o.lostOn == 0 && inside:
			fromInside = append(fromInside, o)
		case o.lostOn == 0:
			fromOutside = append(fromOutside, o)
		case inside == (o.lostOn == there):
			out++
		default:
			in++
		}
	}
	switch known := out + in; {
	case known >= fewestLegs && oneWayOdds*in < known:
		return Outbound
	case known >= fewestLegs && oneWayOdds*out < known:
		return Inbound
	case min(out, in) >= max(fewestBad, known/bothWaysOdds):
		return Both
	case f.Symptom == Lossy && (f.Loss < cutLoss || f.letsAcksThrough(probes)):
		return ""
	case m.stillReceivesPings(fromInside):
		return Outbound
	case m.stillReceivesPings(fromOutside):
		return Inbound
	}
	return ""
}

// letsAcksThrough reports whether one of the newest probes has made a round trip across the fault over UDP. Then
// neither direction is cut, and pings that still arrive do not show that their direction is free of loss.
func (f *Finding) letsAcksThrough(probes []observed) bool {
	return slices.ContainsFunc(probes[max(0, len(probes)-2*fewestLegs):], func(o observed) bool {
		crosses := anyHas(f.Where, o.prober) != anyHas(f.Where, o.target)
		indirectly := o.result == probelog.Helper && f.Kind != Link // an indirect ping avoids a link
		return crosses && (o.result < probelog.Helper || indirectly)
	})
}

// stillReceivesPings reports whether the probers go on receiving pings from the targets that do not answer them. Then
// the packets to the targets are lost. This needs no log from behind the fault.
func (m *Map) stillReceivesPings(probes []observed) bool {
	if len(probes) < fewestLegs {
		return false
	}
	// The older half may be from before the fault.
	slices.SortFunc(probes, func(a, b observed) int { return int(a.at - b.at) })
	probes = probes[len(probes)/2:]
	probers, targets := map[*source]bool{}, map[uint32]bool{}
	for _, o := range probes {
		probers[o.prober], targets[o.peer] = true, true
	}
	received := 0
	for s := range probers {
		for _, r := range between(s.received, probes[0].at, probes[len(probes)-1].at) {
			if targets[r.peer] {
				received++
			}
		}
	}
	return received >= max(fewestBad, len(probes)/receivedOdds)
}
