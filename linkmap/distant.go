package linkmap

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
)

// This file prevents false reports of slowness. When distant members join a group or return to it,
// the group's median round trip rises, although no pair of members has become slower. To tell that
// from a real slowdown, each pair's round trips are compared with the same pair's earlier ones.
//
// These cases remain if near and distant members share a group:
//   - A finding ends when the slow members are replaced under new names, because the new ones look
//     distant.
//   - For newNormal after distant members have joined, a mere doubling of the round trips to them
//     is missed. Meanwhile the matrix marks the group as above its usual range, without a finding.
//   - Their joining can still look like a slowdown if round trips vary a lot, or if nearly all
//     members are distant.

// dropDistant deletes from slow the links that are above their usual ranges only because of distant
// members. It looks at the probes in the time range (from, until].
func (m *Map) dropDistant(slow map[link]Cell, from, until tick) {
	if len(slow) == 0 {
		return
	}
	byLink := map[link][]observed{}
	m.each(from, until, func(prober, target *source, p *probe) {
		if p.result != probelog.First || slowOrLeft(prober) || slowOrLeft(target) {
			return
		}
		l := linkOf(prober.Group, target.Group)
		if c, ok := slow[l]; ok {
			aboveRange := probelog.RTT(p.value) > c.Usual.High
			byLink[l] = append(byLink[l], observed{probe: *p, prober: prober, target: target, bad: aboveRange})
		}
	})
	for l, probes := range byLink {
		if m.onlyDistant(probes, from) {
			delete(slow, l)
		}
	}
}

// onlyDistant reports whether the slow probes of a link or host are slow only because their two
// ends are far apart. It compares each probe with the same pair's round trips up to the time
// "before", and ignores pairs that had none.
func (m *Map) onlyDistant(probes []observed, before tick) bool {
	// Count distant pairs separately, because their oldest probes may already be from the fault.
	var near, distant tally
	step := 1 + len(probes)/comparedProbes
	for i := 0; i < len(probes); i += step {
		o := probes[i]
		usual := m.usualFor(o).High
		earlier := earlierRTT(o.prober, o.target, before, usual)
		switch {
		case earlier > usual:
			distant.add(probelog.RTT(o.value) > farAbove(earlier))
		case earlier > 0:
			near.add(o.bad)
		}
	}
	// Require a pair that is still quick. Without one, the zone may really be slow, and all its
	// members may have been replaced.
	someStillQuick := near.bad < near.all
	return someStillQuick && !hasRisen(near) && !hasRisen(distant)
}

// hasRisen reports whether t shows a real slowdown: enough of its probes are slower than earlier
// probes between the same members.
func hasRisen(t tally) bool { return t.bad >= fewestBad && t.share() >= risenShare }

// earlierRTT returns the round trip that a and b had up to the time until. If any of their probes
// took no longer than usual, it returns usual. Otherwise it returns the median of their oldest
// round trips, or zero if they have none.
func earlierRTT(a, b *source, until tick, usual time.Duration) time.Duration {
	quick := probelog.Code(usual)
	oldest := make([]uint8, 0, medianSamples)
	for _, way := range []struct{ prober, target *source }{{prober: a, target: b}, {prober: b, target: a}} {
		sent := way.prober.sent
		for _, p := range sent[:firstAfter(sent, until)] {
			if p.peer != way.target.hash || p.result != probelog.First {
				continue
			}
			if p.value <= quick {
				return usual
			}
			if len(oldest) < medianSamples {
				oldest = append(oldest, p.value)
			}
		}
	}
	slices.Sort(oldest)
	return percentile(oldest, 50, 1)
}
