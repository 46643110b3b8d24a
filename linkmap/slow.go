package linkmap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// link is a pair of group names in alphabetical order. Both are the same for the link inside a
// group.
type link [2]string

func linkOf(a, b string) link { return link{min(a, b), max(a, b)} }

// linkBins sorts the probes in the time range (from, until] into one bin for each linkIndex. It
// leaves out probes from and to the members for which skip returns true.
func (m *Map) linkBins(groups *level, from, until tick, skip func(*source) bool) bins {
	n := len(groups.places)
	return m.sortInto(n*n, from, until, func(prober, target *source, _ tick) int {
		if skip(prober) || skip(target) {
			return -1
		}
		return groups.linkIndex(prober, target)
	})
}

// links returns a Cell for each link that has probes in the time range (from, until]. Both
// directions are combined, and slow hosts are left out.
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

// slowLink is a link whose median round trip is above its usual range, or recently was.
type slowLink struct {
	Cell
	since, last time.Time
	// episode is shared by links that became slow together, which are reported as one finding. It
	// is 0 until the link is reported.
	episode int
	// needsRecheck is set when a slow host or a new usual range may explain the slowness. The link
	// is then dropped, unless the current call of Judge finds it slow again.
	needsRecheck bool
}

// reported reports whether the link is part of a finding.
func (s *slowLink) reported() bool { return s.episode != 0 }

// slowPeriod is a past time range in which a link was reported as slow. The usual range is computed
// without it, or a repeat of the same fault would look usual for the next day.
type slowPeriod struct {
	link
	from, until tick
}

// slowCells returns a summary of the newest probes for each link that is above its usual range now.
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
		case c.Usual.High == 0: // the usual range is not known yet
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

// slowOrLeft reports whether the search for slow links must ignore a member's probes. A slow host
// is reported separately. Members that left with their whole group are all put into the group
// "left", which mixes near and distant ones.
func slowOrLeft(s *source) bool { return s.slow || s.State == memberlist.StateLeft }

// findSlowLinks returns one finding for each episode, which is a set of links that became slow
// together.
func (m *Map) findSlowLinks(now time.Time) (found []Finding) {
	m.recordSlowLinks(now)
	m.dropNormalLinks(now)
	episodes := m.usual.linksByEpisode(now)
	for _, episode := range slices.Sorted(maps.Keys(episodes)) {
		found = append(found, m.episodeFinding(now, episode, episodes[episode]))
	}
	return found
}

// recordSlowLinks stores in m.usual.slow the links that are above their usual ranges now.
func (m *Map) recordSlowLinks(now time.Time) {
	for l, c := range m.slowCells(now) {
		s := cmp.Or(m.usual.slow[l], &slowLink{since: now})
		s.Cell = c
		s.last = now
		s.needsRecheck = false
		m.usual.slow[l] = s
	}
}

// dropNormalLinks forgets the links that are no longer slow. A link that has been reported is
// forgotten only after it has stayed in its usual range for normalAfter.
func (m *Map) dropNormalLinks(now time.Time) {
	// Wait less if ProbeInterval is below a second, because the same number of probes arrives
	// sooner.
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

// linksByEpisode returns the links to report, grouped by slowLink.episode. A link is reported once
// it has been slow for slowAfter, or at once if it is clearly too slow.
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

// episodeFinding returns the finding for the slow links of one episode. Its round trips are those
// of the link that is furthest above its usual range.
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

// recheckLinksOf marks the slow links of group for a recheck, when one of its hosts is first
// reported as slow. That host alone may have made the links look slow, and then they must not stay
// reported for normalAfter.
func (u *usualRanges) recheckLinksOf(group string) {
	for l, s := range u.slow {
		if l[0] == group || l[1] == group {
			s.needsRecheck = true
		}
	}
}

// episodeFor returns the episode that the slow link l joins: the newest one with a link that became
// slow at about the same time or shares a group with l. If there is none, it starts a new episode.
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

// cover returns a finding that locates these slow links: the smallest link or group that contains
// them all. If there is none, it blames the whole network when over half of all links are slow, and
// otherwise lists the groups at both ends.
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
