package linkmap

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
)

// A slowdown is a rise between members that were quicker before. When distant members join a group or
// return to it, its median rises too, although no pair of members has become slower. This file tells
// the two apart by comparing each pair with its own earlier probes.

// dropDistant deletes the links that are above their ranges only because of distant members. It
// judges the probes after from, up to until.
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

// onlyDistant reports whether the bad probes of a link or host are explained by who was probed. It
// compares them with the probes of the same pairs up to the time before. Pairs that have none say
// nothing.
func (m *Map) onlyDistant(probes []observed, before tick) bool {
	// Distant pairs are counted separately, because their oldest probes may be from the fault itself.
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
	// Without a pair that is still quick, this may be a slow zone whose members have all been replaced.
	someStillQuick := near.bad < near.all
	return someStillQuick && !hasRisen(near) && !hasRisen(distant)
}

// hasRisen reports whether enough probes are slower than their pairs were before.
func hasRisen(t tally) bool { return t.bad >= fewestBad && t.share() >= risenShare }

// earlierRTT returns the round trip that two members had up to a time. That is usual if they were ever
// so quick, and otherwise the median of their oldest round trips. It is zero if they have none.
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
