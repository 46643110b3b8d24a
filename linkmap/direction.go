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

// leg says which half of a round trip was lost: the probe's first ping (there) or its ack (back).
// Zero means that this is unknown, or that nothing was lost.
type leg uint8

const (
	there leg = iota + 1
	back
)

// matchLegs sets lostOn in the recent probes whose first ping got no ack. If the target's log has
// the ping, the ack was lost; otherwise the ping was.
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

// lostLeg returns whether the first ping of p or its ack was lost, or 0 if the target's log does
// not show which.
func (m *Map) lostLeg(prober *source, p probe) leg {
	target := m.byHash[p.peer]
	if target == nil || !target.answered() {
		return 0
	}
	began := p.at - ticks(normalProbe*m.o.Interval)
	if began < target.logFrom || p.at >= target.logUntil {
		return 0 // the map lacks the target's log for that time
	}

	before := longestProbe*m.o.Interval + time.Second
	const after = time.Second
	near := between(target.received, p.at-ticks(before), p.at+ticks(after))
	// The target logs at most two pings an interval. Close to that rate, it may have skipped this
	// one.
	if time.Duration(len(near))*m.o.Interval >= (before+after)*7/4 {
		return 0
	}
	if slices.ContainsFunc(near, func(r probe) bool { return r.peer == prober.hash && r.value == p.value }) {
		return back
	}
	return there
}

// direction returns the direction in which the fault f loses packets, or "" if that is unknown. It
// uses the bad probes that have exactly one end in f.Where.
// On a link that is both slow and lossy, the direction can stay unknown.
func (m *Map) direction(f *Finding, probes []observed) Direction {
	var out, in int
	var fromInside, fromOutside []observed // bad probes without lostOn
	for _, o := range probes {
		inside := anyHas(f.Where, o.prober)
		switch {
		case !o.bad || inside == anyHas(f.Where, o.target) || !f.touches(o):
		case f.Symptom == Down && o.result < probelog.None: // the loss is from before the failure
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

// letsAcksThrough reports whether one of the newest probes across the fault got an ack over UDP. If
// so, neither direction is cut completely, and the arrival of some pings does not prove that their
// direction is free of loss.
func (f *Finding) letsAcksThrough(probes []observed) bool {
	return slices.ContainsFunc(probes[max(0, len(probes)-2*fewestLegs):], func(o observed) bool {
		crosses := anyHas(f.Where, o.prober) != anyHas(f.Where, o.target)
		// An indirect ping goes around a faulty link, but not around a host or a group.
		indirectly := o.result == probelog.Helper && f.Kind != Link
		return crosses && (o.result < probelog.Helper || indirectly)
	})
}

// stillReceivesPings reports whether the senders of these unanswered probes still receive pings
// from the targets. If so, only the packets towards the targets are lost. This test needs no log
// from the far side of the fault.
func (m *Map) stillReceivesPings(probes []observed) bool {
	if len(probes) < fewestLegs {
		return false
	}
	// Use only the newer half of the probes, because the older half may be from before the fault.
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
