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

// The cause of bad probes is a place, or the link between two places, at one of these levels: members, groups,
// and each shorter path. Of n probes, let b be bad, and p = b/n. The log-likelihood ratio says how badly another
// share q fits them:
//
//	misfit = b·ln(p/q) + (n-b)·ln((1-p)/(1-q))
//
// Let q be the share of bad probes in the whole cluster. A candidate with a higher share gets
//
//	score = misfit of its probes + misfit of the others - ln(candidates of that kind) - caution
//
// The candidate with the best score above 0 is reported. Then its probes are removed, and the search begins again.

// observed is a probe with both of its ends.
type observed struct {
	probe
	prober, target *source
	bad            bool
}

// evidence returns the probes of the last window of each log. They are bad if their first ping was lost.
// Probes from before a member's return are left out.
func (m *Map) evidence(now time.Time) (probes []observed) {
	windows := max(1, fewMembers/max(2, len(m.roster)))
	length := max(window*m.o.Interval, shortestWindow) * time.Duration(windows)
	cutoff := make([]tick, len(m.sources)) // only later probes from and to each member count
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

// tally counts probes.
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

// excess is misfit if too many probes are bad for q, and otherwise 0.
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

// level divides the members into places.
type level struct {
	places  []Place
	placeOf []int // by source.index
	size    []int // members, by place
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

// linkIndex numbers the links. Both directions have one number.
func (l *level) linkIndex(prober, target *source) int {
	a, b := l.placeOf[prober.index], l.placeOf[target.index]
	return min(a, b)*len(l.places) + max(a, b)
}

// linkAt returns the link between two groups that has this linkIndex.
func (l *level) linkAt(i int) link {
	n := len(l.places)
	return linkOf(l.places[i/n].Group, l.places[i%n].Group)
}

// tallies counts the probes of each place, and of each link that has a bad one.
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

// likeliest returns the candidate with the best score. ok is false if none scores above 0.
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

// countProbed returns how many places have probes. Only these are candidates, and not the members that
// have left in the last day.
func countProbed(places []tally) (n int) {
	for _, t := range places {
		if t.all > 0 {
			n++
		}
	}
	return n
}

// score rates the candidate f, whose probes are t, among that many candidates of its kind. The top of
// this file has the formula. A candidate that is no worse than the total gets minus infinity.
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
		return math.SmallestNonzeroFloat64 // it has been found before
	}
	return score
}

// touches reports whether the fault would affect a probe.
func (f *Finding) touches(o observed) bool {
	if f.Other == nil {
		return f.Kind == Network || anyHas(f.Where, o.prober) || anyHas(f.Where, o.target)
	}
	goes := func(from, to []Place) bool { return anyHas(from, o.prober) && anyHas(to, o.target) }
	return goes(f.Where, f.Other) || goes(f.Other, f.Where)
}

// divide returns the probes that f touches while it lasts, and the others. during is empty if the fault has ended.
// It reuses the memory of probes.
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

// edge finds where a fault ends, or where it begins if the probes come backwards. It returns the last index of
// the prefix that fits the share q worst.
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

// findLoss names the causes of lost pings. It overwrites probes.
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

// narrow returns a host in place of f if that host, and no other, is at one end of nearly all bad probes of f. The
// host may be the only one with a log, or its log may be false.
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
	hosts := slices.DeleteFunc(slices.Clone(m.sources), func(s *source) bool { return 10*ends[s.index] < oneHostTenths*bad })
	if len(hosts) == 1 {
		return Finding{Kind: Host, Where: []Place{hosts[0].place()}}
	}
	return f
}

// findSplit looks for the largest two sets of at least two groups each, between which all links are cut.
func (m *Map) findSplit(probes []observed) (f Finding, ok bool) {
	byGroup := m.groupLevel(maxDepth)
	n := len(byGroup.places)
	unanswered := byGroup.unansweredAtEnd(probes)
	isCut := func(a, b int) bool { return a != b && unanswered[min(a, b)*n+max(a, b)] >= cutProbes }
	cutFrom := func(others []int) (set []int) { // the groups that are cut from all others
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
	return f, len(f.Where) > 1 && len(f.Other) > 1 // otherwise a zone or its link explains it
}

// unansweredAtEnd counts the probes of each link since its last direct answer, by linkIndex.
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
