package linkmap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
)

// Range is where the median round trip usually lies.
type Range struct {
	Low  time.Duration `json:"low_ns"`
	High time.Duration `json:"high_ns"`
}

func (r Range) String() string { return human.Duration(r.Low) + " to " + human.Duration(r.High) }

// rangeOf returns the range of the medians without the highest, a little widened. It ignores zeros,
// and is zero with too few medians.
func rangeOf(medians []time.Duration) Range {
	medians = slices.DeleteFunc(medians, func(d time.Duration) bool { return d == 0 })
	if len(medians) < fewestMedians {
		return Range{}
	}
	slices.Sort(medians)
	lowest := medians[0]
	highest := medians[len(medians)-2]
	return Range{
		Low:  max(lowest*(100-rangePercent)/100-rangeMargin, lowest/lowDivisor),
		High: highest*(100+rangePercent)/100 + rangeMargin,
	}
}

// far returns the round trip that is clearly too slow. A link above it is reported without waiting for slowAfter.
func (r Range) far() time.Duration { return farAbove(r.High) }

func farAbove(rtt time.Duration) time.Duration { return farFactor*rtt + farMargin }

// link is two groups in alphabetical order. They may be the same.
type link [2]string

func linkOf(a, b string) link { return link{min(a, b), max(a, b)} }

// linkBins sorts the probes by the linkIndex of their groups. It leaves out those from and to the
// members for which skip returns true.
func (m *Map) linkBins(groups *level, from, until tick, skip func(*source) bool) bins {
	n := len(groups.places)
	return m.sortInto(n*n, from, until, func(prober, target *source, _ tick) int {
		if skip(prober) || skip(target) {
			return -1
		}
		return groups.linkIndex(prober, target)
	})
}

// links returns the probes of each link that has some, in both directions together.
func (m *Map) links(from, until tick) map[link]Cell {
	l := m.groupLevel(maxDepth)
	b := m.linkBins(&l, from, until, func(s *source) bool { return s.slow })
	cells := map[link]Cell{}
	for i := range b.ends {
		if probes := b.bin(i); len(probes) > 0 {
			cells[l.linkAt(i)] = cellOf(m.epoch, probes)
		}
	}
	return cells
}

// usualRanges knows the usual range of each link, and which links have left it.
type usualRanges struct {
	ranges   map[link]Range // replaced, never modified
	learned  time.Time
	slot     time.Duration // the time that each median covers
	outdated bool          // older probes were fetched after ranges was computed
	slow     map[link]*slowLink
	episodes int
	ended    []slowPeriod // the last keptEnded
}

// slowLink is a link whose median is above its range, or was so lately.
type slowLink struct {
	Cell
	since, last time.Time
	episode     int  // links that became slow together have one number; 0 while it is too early to tell
	doubted     bool // a slow host may explain it, so this judgement must find it slow without that host
}

// slowPeriod is a past time in which a link was reported as slow. That time does not count as usual, because it would
// hide the same fault for the next day.
type slowPeriod struct {
	link
	from, until tick
}

// slowCells returns the newest probes of each link that is above its usual range now.
func (m *Map) slowCells(now time.Time) map[link]Cell {
	groups := m.groupLevel(maxDepth)
	from := m.tick(now.Add(-window*m.o.Interval - m.period()/2))
	recent := m.linkBins(&groups, from, m.tick(now), slowOrLeft)
	slow := map[link]Cell{}
	var runs []run
	for i := range recent.ends {
		if len(recent.bin(i)) == 0 {
			continue
		}
		l := groups.linkAt(i)
		c := cellOf(m.epoch, recent.bin(i))
		c.Usual = m.usual.ranges[l]
		switch {
		case c.Usual.High == 0: // not known yet
		case c.Samples >= slowSamples && c.Unusual():
			slow[l] = c
		case c.Samples < slowSamples && c.Last > c.Usual.far():
			runs = append(runs, run{index: i, usual: c.Usual})
		}
	}
	m.followRuns(runs, &groups, recent, from)
	for _, r := range runs {
		if len(r.probes) == slowRun {
			c := cellOf(m.epoch, r.probes)
			c.Usual = r.usual
			slow[groups.linkAt(r.index)] = c
		}
	}
	return slow
}

// slowOrLeft reports whether a member's probes say nothing about its links now. Members whose groups
// have left share one group, although some were near and others distant.
func slowOrLeft(s *source) bool { return s.slow || s.State == memberlist.StateLeft }

// run has the newest round trips of a link, for as long as they are clearly too slow.
type run struct {
	index  int // the linkIndex
	usual  Range
	probes []probe
	ended  bool // it has met a quicker round trip, or has slowRun probes
}

// followRuns extends the runs with the bins of the last window, which begins at from. Then it goes
// back window by window until all runs have ended.
func (m *Map) followRuns(runs []run, groups *level, b bins, from tick) {
	for range runWindows {
		for i := range runs {
			runs[i].extend(b.bin(runs[i].index))
		}
		if !slices.ContainsFunc(runs, func(r run) bool { return !r.ended }) {
			return
		}
		until := from
		from -= ticks(window * m.o.Interval)
		b = m.linkBins(groups, from, until, slowOrLeft)
	}
}

// extend adds probes that are older than those of the run. It sorts them.
func (r *run) extend(older []probe) {
	slices.SortStableFunc(older, func(a, b probe) int { return cmp.Compare(b.at, a.at) })
	for _, p := range older {
		if r.ended || p.result != probelog.First {
			continue
		}
		if probelog.RTT(p.value) <= r.usual.far() {
			r.ended = true
			return
		}
		r.probes = append(r.probes, p)
		r.ended = len(r.probes) == slowRun
	}
}

// findSlowLinks returns a finding for each episode.
func (m *Map) findSlowLinks(now time.Time) (found []Finding) {
	u := &m.usual
	for l, c := range m.slowCells(now) {
		s := cmp.Or(u.slow[l], &slowLink{since: now})
		s.Cell, s.last, u.slow[l] = c, now, s
		s.doubted = false
	}
	// With shorter intervals the same number of probes takes less time.
	scale := min(1, m.o.Interval.Seconds())
	maps.DeleteFunc(u.slow, func(l link, s *slowLink) bool {
		if s.doubted {
			return true
		}
		if s.episode == 0 {
			return s.last.Before(now)
		}
		normal := now.Sub(s.last).Seconds() >= normalAfter.Seconds()*scale
		if normal && now.Sub(s.since) < newNormal {
			u.ended = append(u.ended[max(0, len(u.ended)+1-keptEnded):], slowPeriod{l, m.tick(s.since.Add(-window * m.o.Interval)), m.tick(s.last)})
		}
		return normal
	})
	episodes := map[int][]link{}
	for _, l := range slices.SortedFunc(maps.Keys(u.slow), func(a, b link) int { return slices.Compare(a[:], b[:]) }) {
		s := u.slow[l]
		if s.episode == 0 && (now.Sub(s.since) >= slowAfter || s.P50 > s.Usual.far()) {
			s.episode = u.episodeFor(l)
		}
		if s.episode != 0 {
			episodes[s.episode] = append(episodes[s.episode], l)
		}
	}
	for _, episode := range slices.Sorted(maps.Keys(episodes)) {
		f := m.cover(episodes[episode])
		f.ID, f.Symptom, f.Since = fmt.Sprint("slow ", episode), Slow, now
		for _, l := range episodes[episode] {
			s := u.slow[l]
			if s.since.Before(f.Since) {
				f.Since = s.since
			}
			if s.P50-s.Usual.High > f.RTT-f.Usual.High {
				f.RTT, f.Usual, f.Samples = s.P50, s.Usual, s.Samples
			}
		}
		found = append(found, f)
	}
	return found
}

// doubtLinksOf is called when a host of that group is first named as slow. Its probes may be all
// that made the group's links slow, and such a link must not stay a finding for normalAfter.
func (u *usualRanges) doubtLinksOf(group string) {
	for l, s := range u.slow {
		if l[0] == group || l[1] == group {
			s.doubted = true
		}
	}
}

// episodeFor returns the newest episode that began at about the same time as l or has one of its groups, or a new one.
func (u *usualRanges) episodeFor(l link) (episode int) {
	for other, s := range u.slow {
		if s.since.Sub(u.slow[l].since).Abs() < slowAfter || slices.Contains(other[:], l[0]) || slices.Contains(other[:], l[1]) {
			episode = max(episode, s.episode)
		}
	}
	if episode == 0 {
		u.episodes++
		return u.episodes
	}
	return episode
}

// cover returns the smallest link or group that all these links belong to, or else their ends.
func (m *Map) cover(links []link) Finding {
	for depth := max(1, m.depth); depth > 0; depth-- {
		wide := func(l link) link { return linkOf(cut(l[0], depth), cut(l[1], depth)) }
		first := wide(links[0])
		if !slices.ContainsFunc(links, func(l link) bool { return wide(l) != first }) {
			return Finding{Kind: Link, Where: groupPlaces(first[:1]), Other: groupPlaces(first[1:])}
		}
		for _, g := range first {
			if !slices.ContainsFunc(links, func(l link) bool { return !within(l[0], g) && !within(l[1], g) }) {
				return Finding{Kind: Group, Where: []Place{{Group: g}}}
			}
		}
	}
	if 2*len(links) > len(m.usual.ranges) {
		return Finding{Kind: Network}
	}
	var a, b []string
	for _, l := range links {
		if slices.Contains(b, l[0]) {
			l[0], l[1] = l[1], l[0]
		}
		a, b = append(a, l[0]), append(b, l[1])
	}
	return Finding{Kind: Link, Where: m.widest(a), Other: m.widest(b)}
}

// findSlowHosts names hosts that answer far later than is usual for their groups, because one host does not move the
// median of a link. It overwrites probes.
func (m *Map) findSlowHosts(probes []observed) (found []Finding) {
	probes = slices.DeleteFunc(probes, func(o observed) bool { return o.bad })
	usual := func(o observed) Range { return m.usual.ranges[linkOf(o.prober.Group, o.target.Group)] }
	quick := probelog.Code(Range{}.far()) // below this no look-up is needed
	isSlow := func(o observed) bool {
		return o.value >= quick && usual(o).High > 0 && probelog.RTT(o.value) > usual(o).far()
	}
	wasQuick := func(s *source) bool { // a host that was always slow is only far away
		var oldest tally
		for _, p := range s.sent[:min(len(s.sent), slowSamples)] {
			if target := m.byHash[p.peer]; target != nil && p.result == probelog.First {
				oldest.add(isSlow(observed{probe: p, prober: s, target: target}))
			}
		}
		return distantOdds*oldest.bad < oldest.all
	}
	// Without a range a long round trip is no evidence. If it counted as quick, the hosts whose
	// links have ranges would stand out in a slow network.
	probes = slices.DeleteFunc(probes, func(o observed) bool { return o.value >= quick && usual(o).High == 0 })
	for i, o := range probes {
		probes[i].bad = isSlow(o)
	}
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
		if f.Kind != Host || count(during).bad < slowSamples || count(during).share() < slowHostShare {
			continue
		}
		host := m.byName[f.Where[0].Member]
		host.slow = wasQuick(host)
		if !host.slow {
			continue
		}
		if m.alerts[slowHostID(host)] == nil {
			m.usual.doubtLinksOf(host.Group)
		}
		f.ID, f.Symptom, f.Since = slowHostID(host), Slow, m.time(during[0].at)
		slow := slices.DeleteFunc(during, func(o observed) bool { return !o.bad })
		slices.SortFunc(slow, func(a, b observed) int { return cmp.Compare(a.value, b.value) })
		f.RTT, f.Usual, f.Samples = probelog.RTT(slow[len(slow)/2].value), usual(slow[len(slow)/2]), len(slow)
		found = append(found, f)
	}
	return found
}

func slowHostID(s *source) string { return "slow host " + human.Name(s.Name) }
