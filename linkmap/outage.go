package linkmap

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
)

// This file tells outages from loss. The probes alone cannot: a member that fails leaves a few of
// them unanswered, and is then no longer probed. So the map needs the members' past states.

// Change says that a member has entered a state.
type Change struct {
	State memberlist.NodeStateType
	At    time.Time
}

// SetChanges gives the map the past states of the members that changes names, oldest first. Without
// them it knows only each member's present state. Call it after each SetMembers.
func (m *Map) SetChanges(changes map[string][]Change) {
	for name, all := range changes {
		if s := m.byName[name]; s != nil {
			s.changes = all
		}
	}
}

// absent reports whether a member with these changes may not have been running at time t. That
// includes the time before its first known state.
func absent(changes []Change, t time.Time) bool {
	if len(changes) == 0 || t.Before(changes[0].At) {
		return true
	}
	for i, c := range changes {
		from := c.At.Add(-detectionTime)
		if c.State == memberlist.StateLeft {
			from = c.At
		}
		returned := i+1 < len(changes) && changes[i+1].At.Add(returnTime).Before(t)
		if c.State != memberlist.StateAlive && !t.Before(from) && !returned {
			return true
		}
	}
	return false
}

// shown returns a copy of p for a Cell that users see.
func (m *Map) shown(prober, target *source, p *probe) probe {
	copied := *p
	if !p.answered() {
		copied.absent = absent(prober.changes, m.time(p.at)) || absent(target.changes, m.time(p.at))
	}
	return copied
}

func (p *probe) answered() bool { return p.result < probelog.None }

// outage is a time in which a place had a dead member, and none that was alive or suspect.
type outage struct{ from, until tick }

// lasting is the end of an outage that has not ended.
const lasting = tick(math.MaxInt32)

func (o outage) length() int64 { return int64(o.until) - int64(o.from) }

// without returns the parts of o that the others, which are sorted, do not cover.
func (o outage) without(others []outage) (parts []outage) {
	for _, other := range others {
		if other.until <= o.from || other.from >= o.until {
			continue
		}
		if other.from > o.from {
			parts = append(parts, outage{o.from, other.from})
		}
		o.from = other.until
	}
	if o.from < o.until {
		parts = append(parts, o)
	}
	return parts
}

// outagesOf returns the outages of the place that has these members, oldest first.
func (m *Map) outagesOf(members []*source) (all []outage) {
	isDead := func(c Change) bool { return c.State == memberlist.StateDead }
	if !slices.ContainsFunc(members, func(s *source) bool { return slices.ContainsFunc(s.changes, isDead) }) {
		return nil
	}
	type step struct {
		at       tick
		from, to memberlist.NodeStateType
	}
	var steps []step
	for _, s := range members {
		state := memberlist.StateLeft
		for _, c := range s.changes {
			steps = append(steps, step{m.tick(c.At), state, c.State})
			state = c.State
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	count := map[memberlist.NodeStateType]int{}
	wasDown := false
	for _, s := range steps {
		count[s.from]--
		count[s.to]++
		down := count[memberlist.StateDead] > 0 && count[memberlist.StateAlive]+count[memberlist.StateSuspect] == 0
		if down && !wasDown {
			all = append(all, outage{s.at, lasting})
		} else if wasDown && !down {
			all[len(all)-1].until = s.at
		}
		wasDown = down
	}
	return all
}

// linkPast is what the map knows about a link in the time range (from, until].
type linkPast struct {
	from, until tick
	ends        [2][]outage
	probes      []probe
}

// pastAround returns the past of the link from a to b, for a time range that is a little wider than
// (from, until]: an answer just outside that range can overrule an outage inside it. The caller must
// add the probes inside it.
func (m *Map) pastAround(a, b Place, from, until time.Time) *linkPast {
	l := &linkPast{from: m.tick(from.Add(-detectionSpread)), until: m.tick(until.Add(detectionSpread))}
	for i, p := range []Place{a, b} {
		if p != (Place{}) {
			outside := func(s *source) bool { return !p.has(s) }
			l.ends[i] = m.outagesOf(slices.DeleteFunc(slices.Clone(m.sources), outside))
		}
	}
	add := func(prober, target *source, p *probe) {
		if a.has(prober) && b.has(target) {
			l.add(a, b, prober, target, p)
		}
	}
	if l.hadOutage() {
		m.each(l.from, m.tick(from), add)
		m.each(m.tick(until), l.until, add)
	}
	return l
}

func (l *linkPast) hadOutage() bool { return len(l.ends[0])+len(l.ends[1]) > 0 }

// add keeps a probe from a to b, if it can overrule an outage. Where one place lies in the other, a
// probe inside the smaller one cannot.
func (l *linkPast) add(a, b Place, prober, target *source, p *probe) {
	if l.hadOutage() && !(b.has(prober) && a.has(target)) {
		l.probes = append(l.probes, *p)
	}
}

func (l *linkPast) reaches(o outage) bool { return l.from < o.until && o.from <= l.until }

// hasGap reports whether one of the link's ends was down for a time in which no probe was answered.
// That may be only the part of its outage before the other end was down too.
func (l *linkPast) hasGap() bool {
	silent := func(o outage) bool {
		_, ok := l.silence(o)
		return ok
	}
	return slices.ContainsFunc(l.ends[0], silent) || slices.ContainsFunc(l.ends[1], silent) || len(l.outages()) > 0
}

// outages returns the gaps in which the link itself was down. They may overlap.
//
// Two ends that are down together may only be cut off from the collector, and still reach each
// other. That time counts only if a probe between them got no answer. Nor does a short time count
// in which only the first of them has been declared dead.
func (l *linkPast) outages() (all []outage) {
	add := func(o outage) {
		if part, ok := l.silence(o); ok {
			all = append(all, part)
		}
	}
	for i, end := range l.ends {
		for _, o := range end {
			if !l.reaches(o) {
				continue
			}
			unanswered := func(p probe) bool {
				return !p.answered() && o.from-ticks(detectionTime) < p.at && p.at <= o.until
			}
			if slices.ContainsFunc(l.probes, unanswered) {
				add(o)
			}
			for _, alone := range o.without(l.ends[1-i]) {
				if alone.length() > min(o.length()/2, int64(ticks(detectionSpread))) {
					add(alone)
				}
			}
		}
	}
	return all
}

// silence returns the part of o within the time range, up to the first answer. A member that the
// collector takes for dead may only be hidden, so ok is false if that answer came in the first half.
func (l *linkPast) silence(o outage) (part outage, ok bool) {
	if !l.reaches(o) {
		return part, false
	}
	part = outage{max(o.from, l.from), min(o.until, l.until)}
	middle := part.from + (part.until-part.from)/2
	for _, p := range l.probes {
		if p.answered() && p.at > part.from+ticks(logError) {
			part.until = min(part.until, p.at)
		}
	}
	return part, part.until >= middle
}

// answeredWhileDown reports whether both ends are down at the end of the time range, and a probe
// between them has been answered since then.
func (l *linkPast) answeredWhileDown() bool {
	since := tick(math.MinInt32)
	for _, end := range l.ends {
		i := slices.IndexFunc(end, func(o outage) bool { return o.from <= l.until && l.until <= o.until })
		if i < 0 {
			return false
		}
		since = max(since, end[i].from+ticks(logError))
	}
	return slices.ContainsFunc(l.probes, func(p probe) bool { return p.answered() && p.at > since })
}
