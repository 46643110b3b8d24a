package linkmap

import (
	"cmp"
	"slices"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
)

// findSlowHosts names hosts that answer far later than is usual for their groups, because one host
// does not move the median of a link. It overwrites probes.
func (m *Map) findSlowHosts(probes []observed) (found []Finding) {
	probes = m.markSlowProbes(probes)
	for _, s := range m.sources {
		s.slow = s.slow && m.alerts[slowHostID(s)] != nil
	}
	for range maxFindings {
		f, ok := m.likeliest(probes)
		if !ok {
			break
		}
		var during []observed
		during, probes = f.divide(probes)
		t := count(during)
		if f.Kind != Host || t.bad < slowSamples || t.share() < slowHostShare {
			continue
		}
		host := m.byName[f.Where[0].Member]
		justBefore := during[0].at - 1
		host.slow = m.wasQuick(host, t.share()) && !m.onlyDistant(during, justBefore)
		if !host.slow {
			// Its quick probes are still the evidence that its neighbours are not slow either.
			quick := slices.DeleteFunc(during, func(o observed) bool { return o.bad })
			probes = append(probes, quick...)
			continue
		}
		f.ID = slowHostID(host)
		if m.alerts[f.ID] == nil {
			m.usual.recheckLinksOf(host.Group)
		}
		m.describeSlowHost(&f, during)
		found = append(found, f)
	}
	return found
}

func slowHostID(s *source) string { return "slow host " + human.Name(s.Name) }

// quickCode is the round trip below which no probe is clearly too slow, whatever its link's range is.
// It saves looking that range up.
var quickCode = probelog.Code(farAbove(0))

// markSlowProbes keeps the probes that have a round trip, and makes those bad that are clearly too
// slow. It reuses the memory of probes.
func (m *Map) markSlowProbes(probes []observed) []observed {
	probes = slices.DeleteFunc(probes, func(o observed) bool {
		// Without a range a long round trip is no evidence. If it counted as quick, the hosts whose
		// links have ranges would stand out in a slow network.
		return o.bad || (o.value >= quickCode && m.usualFor(o).High == 0)
	})
	for i, o := range probes {
		probes[i].bad = m.clearlySlow(o)
	}
	return probes
}

func (m *Map) usualFor(o observed) Range {
	return m.usual.ranges[linkOf(o.prober.Group, o.target.Group)]
}

func (m *Map) clearlySlow(o observed) bool {
	if o.value < quickCode {
		return false
	}
	usual := m.usualFor(o)
	return usual.High > 0 && probelog.RTT(o.value) > usual.far()
}

// wasQuick reports whether a far smaller share of a host's oldest probes was slow than is slow now.
// A host that was always slow, to all of its peers or to some, is only far away.
func (m *Map) wasQuick(s *source, slowNow float64) bool {
	var oldest tally
	for _, p := range s.sent[:min(len(s.sent), slowSamples)] {
		if target := m.byHash[p.peer]; target != nil && p.result == probelog.First {
			oldest.add(m.clearlySlow(observed{probe: p, prober: s, target: target}))
		}
	}
	return oldest.all > 0 && distantOdds*oldest.share() < slowNow
}

// describeSlowHost gives f the median of the slow round trips. It overwrites during.
func (m *Map) describeSlowHost(f *Finding, during []observed) {
	f.Symptom = Slow
	f.Since = m.time(during[0].at)
	slow := slices.DeleteFunc(during, func(o observed) bool { return !o.bad })
	slices.SortFunc(slow, func(a, b observed) int { return cmp.Compare(a.value, b.value) })
	median := slow[len(slow)/2]
	f.RTT = probelog.RTT(median.value)
	f.Usual = m.usualFor(median)
	f.Samples = len(slow)
}
