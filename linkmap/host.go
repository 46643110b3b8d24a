package linkmap

import (
	"cmp"
	"slices"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
)

// findSlowHosts returns findings for hosts whose round trips are far above the usual range of their
// links. They need their own search, because one host does not move the median of a link. It
// overwrites probes.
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
			// Put the host's quick probes back, because they show that its peers are not slow.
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

// quickCode is the round trip (as a probelog code) below which a probe is never clearly too slow,
// whatever the usual range of its link. Checking it first saves a lookup of that range.
var quickCode = probelog.Code(farAbove(0))

// markSlowProbes returns the probes that measured a round trip, with bad set on those that are
// clearly too slow. It reuses the memory of probes.
func (m *Map) markSlowProbes(probes []observed) []observed {
	probes = slices.DeleteFunc(probes, func(o observed) bool {
		// Drop a long round trip if its link has no usual range yet. If it were treated as quick,
		// then in a slow network the hosts whose links do have ranges would be blamed.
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

// wasQuick reports whether the host s used to be quick: the share of slow probes among its oldest
// ones is far below slowNow, the present share. A host that was always slow, to all or some of its
// peers, is only far away.
func (m *Map) wasQuick(s *source, slowNow float64) bool {
	var oldest tally
	for _, p := range s.sent[:min(len(s.sent), slowSamples)] {
		if target := m.byHash[p.peer]; target != nil && p.result == probelog.First {
			oldest.add(m.clearlySlow(observed{probe: p, prober: s, target: target}))
		}
	}
	return oldest.all > 0 && distantOdds*oldest.share() < slowNow
}

// describeSlowHost fills in f from the host's probes during the fault. f.RTT becomes the median of
// the slow round trips. It overwrites during.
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
