package linkmap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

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

// slowLink is a link whose median is above its range, or was so lately.
type slowLink struct {
	Cell
	since, last  time.Time
	episode      int  // links that became slow together have one number; 0 while it is too early to tell
	needsRecheck bool // a slow host or a new range may explain it, so this judgement must find it slow again
}

// reported reports whether the link is part of a finding.
func (s *slowLink) reported() bool { return s.episode != 0 }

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
	m.dropDistant(slow, from, m.tick(now))
	return slow
}

// slowOrLeft reports whether a member's probes say nothing about its links now. Members whose groups
// have left share one group, although some were near and others distant.
func slowOrLeft(s *source) bool { return s.slow || s.State == memberlist.StateLeft }

// findSlowLinks returns a finding for each episode.
func (m *Map) findSlowLinks(now time.Time) (found []Finding) {
	m.recordSlowLinks(now)
	m.dropNormalLinks(now)
	episodes := m.usual.linksByEpisode(now)
	for _, episode := range slices.Sorted(maps.Keys(episodes)) {
		found = append(found, m.episodeFinding(now, episode, episodes[episode]))
	}
	return found
}

// recordSlowLinks records the links that are above their ranges now.
func (m *Map) recordSlowLinks(now time.Time) {
	for l, c := range m.slowCells(now) {
		s := cmp.Or(m.usual.slow[l], &slowLink{since: now})
		s.Cell = c
		s.last = now
		s.needsRecheck = false
		m.usual.slow[l] = s
	}
}

// dropNormalLinks forgets the links that are no longer slow. A link that has been reported must
// stay in its range for normalAfter.
func (m *Map) dropNormalLinks(now time.Time) {
	// With shorter intervals the same number of probes takes less time.
	scale := min(1, m.o.Interval.Seconds())
	maps.DeleteFunc(m.usual.slow, func(l link, s *slowLink) bool {
		if s.needsRecheck {
			return true
		}
		if !s.reported() {
			return s.last.Before(now)
		}
		normal := now.Sub(s.last).Seconds() >= normalAfter.Seconds()*scale
		if normal && now.Sub(s.since) < newNormal {
			began := s.since.Add(-window * m.o.Interval)
			m.usual.addEnded(slowPeriod{link: l, from: m.tick(began), until: m.tick(s.last)})
		}
		return normal
	})
}

func (u *usualRanges) addEnded(p slowPeriod) {
	surplus := max(0, len(u.ended)+1-keptEnded)
	u.ended = append(u.ended[surplus:], p)
}

// linksByEpisode returns the links to report. A link joins an episode when it has been slow for
// slowAfter, or at once if it is clearly too slow.
func (u *usualRanges) linksByEpisode(now time.Time) map[int][]link {
	episodes := map[int][]link{}
	byName := func(a, b link) int { return slices.Compare(a[:], b[:]) }
	for _, l := range slices.SortedFunc(maps.Keys(u.slow), byName) {
		s := u.slow[l]
		certain := now.Sub(s.since) >= slowAfter || s.P50 > s.Usual.far()
		if !s.reported() && certain {
			s.episode = u.episodeFor(l)
		}
		if s.reported() {
			episodes[s.episode] = append(episodes[s.episode], l)
		}
	}
	return episodes
}

// episodeFinding describes an episode, with the numbers of the link that is furthest above its range.
func (m *Map) episodeFinding(now time.Time, episode int, links []link) Finding {
	f := m.cover(links)
	f.ID = fmt.Sprint("slow ", episode)
	f.Symptom = Slow
	f.Since = now
	for _, l := range links {
		s := m.usual.slow[l]
		if s.since.Before(f.Since) {
			f.Since = s.since
		}
		if s.P50-s.Usual.High > f.RTT-f.Usual.High {
			f.RTT = s.P50
			f.Usual = s.Usual
			f.Samples = s.Samples
		}
	}
	return f
}

// recheckLinksOf is called when a host of that group is first named as slow. Its probes may be all
// that made the group's links slow, and such a link must not stay a finding for normalAfter.
func (u *usualRanges) recheckLinksOf(group string) {
	for l, s := range u.slow {
		if l[0] == group || l[1] == group {
			s.needsRecheck = true
		}
	}
}

// episodeFor returns the newest episode that began at about the same time as l or has one of its groups, or a new one.
func (u *usualRanges) episodeFor(l link) (episode int) {
	for other, s := range u.slow {
		together := s.since.Sub(u.slow[l].since).Abs() < slowAfter
		sharesGroup := slices.Contains(other[:], l[0]) || slices.Contains(other[:], l[1])
		if together || sharesGroup {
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
		a = append(a, l[0])
		b = append(b, l[1])
	}
	return Finding{Kind: Link, Where: m.widest(a), Other: m.widest(b)}
}
