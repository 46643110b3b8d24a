package linkmap

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
)

// This file finds the most likely cause of bad probes (lost or too slow). A candidate is a place (a
// member, a group, or a parent group such as a zone), or the link between two places of one level.
//
// Suppose that b of n probes are bad, and p = b/n. The misfit (a log-likelihood ratio) measures how
// unlikely that is if the true share of bad probes is q:
//
//	misfit = b·ln(p/q) + (n-b)·ln((1-p)/(1-q))
//
// Let q be the share of bad probes in the whole cluster. A candidate with a higher share gets
//
//	score = misfit of its probes + misfit of the others - ln(candidates of that kind) - caution
//
// The candidate with the best score above 0 is reported. Then its probes are removed, and the
// search begins again.

// observed is a probe with its prober and target. bad means lost, or too slow in the search for
// slow hosts and links.
type observed struct {
	probe
	prober, target *source
	bad            bool
}

// evidence returns each member's probes of the last window (the time that the search for faults
// covers). A probe is bad if its first ping got no ack. Probes from before a member joined or
// returned are left out.
func (m *Map) evidence(now time.Time) (probes []observed) {
	windows := max(1, fewMembers/max(2, len(m.roster)))
	length := max(window*m.o.Interval, shortestWindow) * time.Duration(windows)
	cutoff := make([]tick, len(m.sources)) // by member: ignore its probes up to this time
	for i, s := range m.sources {
		cutoff[i] = m.tick(s.Since)
		switch s.State {
		case memberlist.StateDead:
			cutoff[i] -= ticks(length)
		case memberlist.StateLeft:
			cutoff[i] = math.MaxInt32
		default:
			cutoff[i] += ticks(normalProbe * m.o.Interval)
		}
	}
	m.each(m.tick(now.Add(-length-m.period())), m.tick(now), func(prober, target *source, p *probe) {
		if p.at > max(prober.logUntil-ticks(length), cutoff[prober.index], cutoff[target.index]) {
			probes = append(probes, observed{*p, prober, target, p.result != probelog.First})
		}
	})
	return probes
}

// tally counts probes, and how many of them are bad.
type tally struct{ bad, all int }

func (t *tally) add(bad bool) {
	t.all++
	if bad {
		t.bad++
	}
}

func (t tally) share() float64 { return float64(t.bad) / float64(t.all) }

func (t tally) misfit(q float64) (sum float64) {
	if t.bad > 0 {
		sum += float64(t.bad) * math.Log(t.share()/q)
	}
	if t.bad < t.all {
		sum += float64(t.all-t.bad) * math.Log((1-t.share())/(1-q))
	}
	return sum
}

// excess returns the misfit if the share of bad probes is above q and at least fewestBad are bad.
// Otherwise it returns 0.
func (t tally) excess(q float64) float64 {
	if t.bad < fewestBad || t.share() <= q {
		return 0
	}
	return t.misfit(q)
}

func count(probes []observed) (t tally) {
	for _, o := range probes {
		t.add(o.bad)
	}
	return t
}

// level is one way to divide the members into places: by member, by rack or by zone, for example.
type level struct {
	places  []Place
	placeOf []int // each member's index in places, by source.index
	size    []int // the number of members in each place
}

func (m *Map) levelOf(place func(*source) Place) (l level) {
	index := map[Place]int{}
	for _, s := range m.sources {
		p := place(s)
		if _, ok := index[p]; !ok {
			index[p] = len(l.places)
			l.places = append(l.places, p)
			l.size = append(l.size, 0)
		}
		l.placeOf = append(l.placeOf, index[p])
		l.size[index[p]]++
	}
	return l
}

func (m *Map) groupLevel(depth int) level {
	return m.levelOf(func(s *source) Place { return Place{Group: cut(s.Group, depth)} })
}

// linkIndex returns the number of the link between the places of two members. Both directions have
// the same number.
func (l *level) linkIndex(prober, target *source) int {
	a, b := l.placeOf[prober.index], l.placeOf[target.index]
	return min(a, b)*len(l.places) + max(a, b)
}

// linkAt returns the link between two groups that has this linkIndex.
func (l *level) linkAt(i int) link {
	n := len(l.places)
	return linkOf(l.places[i/n].Group, l.places[i%n].Group)
}

// tallies counts the probes from and to each place. It also counts the probes of each link that has
// at least one bad probe, by linkIndex.
func (l *level) tallies(probes []observed) (places []tally, links map[int]*tally) {
	places = make([]tally, len(l.places))
	links = map[int]*tally{}
	for _, o := range probes {
		if i := l.linkIndex(o.prober, o.target); o.bad && links[i] == nil {
			links[i] = new(tally)
		}
	}
	for _, o := range probes {
		a, b := l.placeOf[o.prober.index], l.placeOf[o.target.index]
		places[a].add(o.bad)
		if a != b {
			places[b].add(o.bad)
		}
		if t := links[l.linkIndex(o.prober, o.target)]; t != nil {
			t.add(o.bad)
		}
	}
	return places, links
}

// likeliest returns the place or link that best explains the bad probes. ok is false if no
// candidate scores above 0.
func (m *Map) likeliest(probes []observed) (best Finding, ok bool) {
	total := count(probes)
	if total.bad < fewestBad {
		return best, false
	}
	levels := []level{m.levelOf((*source).place)}
	for depth := m.depth; depth > 0; depth-- {
		levels = append(levels, m.groupLevel(depth))
	}
	highest := 0.0
	consider := func(t tally, candidates int, f Finding) {
		score := m.score(&f, t, total, candidates)
		winsTie := ok && score == highest && names(f.Where)+names(f.Other) < names(best.Where)+names(best.Other)
		if score > highest || winsTie {
			best = f
			highest = score
			ok = true
		}
	}
	for depth, l := range levels {
		n := len(l.places)
		places, links := l.tallies(probes)
		probed := countProbed(places)
		for i, t := range places {
			if depth == 0 {
				consider(t, probed, Finding{Kind: Host, Where: l.places[i : i+1]})
			} else if l.size[i] > 1 {
				consider(t, probed, Finding{Kind: Group, Where: l.places[i : i+1]})
			}
		}
		for i, t := range links {
			consider(*t, probed*(probed+1)/2, Finding{Kind: Link, Where: l.places[i/n:][:1], Other: l.places[i%n:][:1]})
		}
	}
	return best, ok
}

// countProbed returns how many places have probes, which is the number of candidates. The map also
// holds members that left up to a day ago, and those must not be counted.
func countProbed(places []tally) (n int) {
	for _, t := range places {
		if t.all > 0 {
			n++
		}
	}
	return n
}

// score rates how well the candidate f explains the bad probes, with the formula at the top of this
// file. t counts the probes of f, total counts all probes, and candidates is the number of
// candidates of f's kind. The score is minus infinity if f is no worse than the total.
func (m *Map) score(f *Finding, t, total tally, candidates int) float64 {
	q := total.share()
	if t.excess(q) == 0 {
		return math.Inf(-1)
	}
	others := tally{bad: total.bad - t.bad, all: total.all - t.all}
	misfit := min(t.misfit(q)+others.misfit(q), t.excess(lowestBase))
	score := misfit - math.Log(float64(candidates)) - caution
	nearlyEnough := -knownCaution < score && score <= 0
	if nearlyEnough && m.alerts[f.id()] != nil {
		return math.SmallestNonzeroFloat64 // a known fault needs less evidence
	}
	return score
}

// touches reports whether the probe o passes through the place or link that f blames.
func (f *Finding) touches(o observed) bool {
	if f.Other == nil {
		return f.Kind == Network || anyHas(f.Where, o.prober) || anyHas(f.Where, o.target)
	}
	goes := func(from, to []Place) bool { return anyHas(from, o.prober) && anyHas(to, o.target) }
	return goes(f.Where, f.Other) || goes(f.Other, f.Where)
}

// divide splits probes in two. during has the probes that f touches, from the start of the fault
// on; it is empty if the fault has ended. others has the probes that f does not touch, and reuses
// the memory of probes.
func (f *Finding) divide(probes []observed) (during, others []observed) {
	others = probes[:0]
	for _, o := range probes {
		if f.touches(o) {
			during = append(during, o)
		} else {
			others = append(others, o)
		}
	}
	slices.SortStableFunc(during, func(a, b observed) int { return cmp.Compare(a.at, b.at) })
	q := lowestBase
	if len(others) > 0 {
		q = max(q, count(others).share())
	}
	if len(during) == 0 {
		return nil, others
	}
	during = during[edge(slices.Backward(during), q):]
	end := edge(slices.All(during), q) + 1
	later := count(during[end:])
	expectedBad := float64(later.all) * count(during[:end]).share()
	if expectedBad > missedBad && later.excess(q) < ordinaryExcess { // the fault has ended
		return nil, others
	}
	return during, others
}

// edge returns the index of a fault's last probe, or of its first if probes runs backwards in time.
// It picks the prefix of probes whose share of bad ones most clearly exceeds q.
func edge(probes iter.Seq2[int, observed], q float64) (at int) {
	var t tally
	highest := 0.0
	for i, o := range probes {
		t.add(o.bad)
		if o.bad && t.excess(q) >= highest {
			at = i
			highest = t.excess(q)
		}
	}
	return at
}

// findLoss returns a finding for each cause of lost pings. It overwrites probes.
// A cluster of two gets a finding only for a loss of about 15 % or more.
func (m *Map) findLoss(probes []observed) (found []Finding) {
	for range maxFindings {
		f, ok := m.findSplit(probes)
		if !ok {
			f, ok = m.likeliest(probes)
		}
		if !ok {
			f = Finding{Kind: Network}
			ok = count(probes).excess(networkBase) > caution
		}
		if !ok {
			break
		}
		f = m.narrow(f, probes)
		var during []observed
		during, probes = f.divide(probes)
		if len(during) > 0 {
			f.Symptom = Lossy
			f.Since = m.time(during[0].at)
			f.Samples = len(during)
			f.Loss = count(during).share()
			f.Direction = m.direction(&f, during)
			found = append(found, f)
		}
	}
	return found
}

// narrow replaces f with a finding about one host, if only that host is the prober or target of
// nearly all of f's bad probes. This happens when no other member has a probe log, or when the
// host's log is forged.
func (m *Map) narrow(f Finding, probes []observed) Finding {
	bad := 0
	ends := make([]int, len(m.sources))
	for _, o := range probes {
		if o.bad && f.touches(o) {
			bad++
			ends[o.prober.index]++
			ends[o.target.index]++
		}
	}
	// A single host is blamed if it is at one end of at least nine in ten bad probes.
	hosts := slices.DeleteFunc(slices.Clone(m.sources), func(s *source) bool { return 10*ends[s.index] < 9*bad })
	if len(hosts) == 1 {
		return Finding{Kind: Host, Where: []Place{hosts[0].place()}}
	}
	return f
}

// findSplit looks for a network partition: the largest two sets of groups between which all links
// are cut. Each set must have at least two groups.
func (m *Map) findSplit(probes []observed) (f Finding, ok bool) {
	byGroup := m.groupLevel(maxDepth)
	n := len(byGroup.places)
	unanswered := byGroup.unansweredAtEnd(probes)
	isCut := func(a, b int) bool { return a != b && unanswered[min(a, b)*n+max(a, b)] >= cutProbes }
	cutFrom := func(others []int) (set []int) { // the groups cut from all of others
		for a := range n {
			if !slices.ContainsFunc(others, func(b int) bool { return !isCut(a, b) }) {
				set = append(set, a)
			}
		}
		return set
	}
	widest := func(set []int) []Place {
		var groups []string
		for _, i := range set {
			groups = append(groups, byGroup.places[i].Group)
		}
		return m.widest(groups)
	}
	largest := 0
	for g := range n {
		b := cutFrom([]int{g})
		if len(b) < 2 {
			continue
		}
		if a := cutFrom(b); len(a) >= 2 && len(a)*len(b) > largest {
			f = Finding{Kind: Split, Where: widest(a), Other: widest(b)}
			largest = len(a) * len(b)
		}
	}
	// If a side is a single place, findLoss blames that place or a link instead.
	return f, len(f.Where) > 1 && len(f.Other) > 1
}

// unansweredAtEnd returns, for each linkIndex, how many probes came after the last one whose direct
// ping was answered.
func (l *level) unansweredAtEnd(probes []observed) []int {
	n := len(l.places)
	lastGood := slices.Repeat([]tick{math.MinInt32}, n*n)
	for _, o := range probes {
		if i := l.linkIndex(o.prober, o.target); o.result <= probelog.Again {
			lastGood[i] = max(lastGood[i], o.at)
		}
	}
	unanswered := make([]int, n*n)
	for _, o := range probes {
		if i := l.linkIndex(o.prober, o.target); o.at > lastGood[i] {
			unanswered[i]++
		}
	}
	return unanswered
}
