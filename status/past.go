package status

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/linkmap"
)

const (
	// keptPeriods limits the length of pastFindings. It covers a day, unless the findings change
	// more often than every seven seconds.
	keptPeriods = 14_000

	// keptPlaces limits the length of Where in a stored finding. Otherwise thousands of failed
	// members in each period would take a gigabyte.
	keptPlaces = 128

	// keptBytes limits the memory of all stored findings. It is enough for a day of one finding
	// with keptPlaces places.
	keptBytes = 7 << 20

	// drift is the share by which the loss or the round trip of a finding may move before it is
	// stored again.
	drift = 0.1

	// judgedFor is how long findings stay valid without another call of Map.Judge. It exceeds the
	// longest interval in judgeLocked.
	judgedFor = 20 * time.Second
)

// pastFindings is the history of the map's findings, oldest first. It has gaps where the map was
// not collected.
type pastFindings []period

// period is a time of up to a minute in which the map said the same. Its findings are those of the
// first call of Map.Judge in that time, so they hold nothing that was learned later.
type period struct {
	from, until time.Time
	findings    []linkmap.Finding
}

// lastsUntil reports whether the findings of p are valid at t, unless a later period has begun.
func (p period) lastsUntil(t time.Time) bool { return t.Sub(p.until) < judgedFor }

func (p *pastFindings) add(now time.Time, findings []linkmap.Finding) {
	findings = slices.Clone(findings)
	for i, f := range findings {
		findings[i].Where = slices.Clone(f.Where[:min(len(f.Where), keptPlaces)])
	}
	if n := len(*p); n > 0 {
		last := &(*p)[n-1]
		if now.Sub(last.from) < time.Minute && last.lastsUntil(now) && slices.EqualFunc(last.findings, findings, saysTheSame) {
			last.until = now
			return
		}
	}
	*p = append((*p)[max(0, len(*p)+1-keptPeriods):], period{now, now, findings})
	p.trim()
}

// saysTheSame reports whether two findings differ only by a drift of their loss or round trip.
func saysTheSame(a, b linkmap.Finding) bool {
	near := func(a, b float64) bool { return math.Abs(a-b) <= drift*max(a, b) }
	words := func(f linkmap.Finding) string {
		text := strings.Replace(f.Text, human.Percent(f.Loss), "", 1)
		return strings.Replace(text, human.Duration(f.RTT), "", 1)
	}
	samePlaces := slices.Equal(a.Where, b.Where) && slices.Equal(a.Other, b.Other)
	sameFault := a.ID == b.ID && a.Since.Equal(b.Since) && samePlaces
	return sameFault && near(a.Loss, b.Loss) && near(float64(a.RTT), float64(b.RTT)) && words(a) == words(b)
}

// trim drops the oldest periods until the rest fits into keptBytes.
func (p *pastFindings) trim() {
	const findingBytes, placeBytes = 400, 32 // roughly
	size := 0
	for i := len(*p) - 1; i >= 0; i-- {
		for _, f := range (*p)[i].findings {
			size += findingBytes + placeBytes*(len(f.Where)+len(f.Other))
		}
		if size > keptBytes {
			*p = slices.Delete(*p, 0, i+1)
			return
		}
	}
}

// at returns the findings at time t, never nil. unjudged is true if the map was not being collected
// at t, or if that time is no longer kept.
func (p pastFindings) at(t time.Time) (findings []linkmap.Finding, unjudged bool) {
	findings = []linkmap.Finding{}
	for _, then := range slices.Backward(p) {
		if !then.from.After(t) && then.lastsUntil(t) {
			return append(findings, then.findings...), false
		}
	}
	return findings, true
}

// sighting is a finding in the period with this index.
type sighting struct {
	*linkmap.Finding
	period int
}

// follows reports whether period i has begun right after the one before it, so that the map was
// collected all the time.
func (p pastFindings) follows(i int) bool { return p[i-1].lastsUntil(p[i].from) }

// fault returns the sightings of one fault, oldest first: the one with this ID that had this Since,
// or, if since is zero, the last one that began by time t. An ID only names a place, and Since can
// move while a fault lasts. So a fault goes on while its ID is found without a break, or comes back
// with the same Since.
func (p pastFindings) fault(id string, since, t time.Time) (seen []sighting) {
	named := false
	for i, then := range p {
		j := slices.IndexFunc(then.findings, func(f linkmap.Finding) bool { return f.ID == id })
		if j < 0 {
			continue
		}
		next := sighting{&then.findings[j], i}
		if len(seen) > 0 {
			last := seen[len(seen)-1]
			goesOn := last.period == i-1 && p.follows(i) || last.Since.Equal(next.Since)
			if !goesOn && (named || since.IsZero() && then.from.After(t)) {
				break
			} else if !goesOn {
				seen = seen[:0]
			}
		}
		seen = append(seen, next)
		named = named || next.Since.Equal(since)
	}
	if !named && !since.IsZero() {
		return nil
	}
	return seen
}

// describe sets Ended, Lasts and Breaks to what had become of a fault by time t.
func (p pastFindings) describe(r *Report, id string, since, t time.Time) {
	later := func(s sighting) bool { return p[s.period].from.After(t) }
	seen := slices.DeleteFunc(p.fault(id, since, t), later)
	if len(seen) == 0 {
		return
	}
	last := seen[0].period
	for _, s := range seen[1:] {
		if s.period > last+1 {
			r.Breaks = append(r.Breaks, Break{p[last+1].from, p[s.period].from})
		}
		last = s.period
	}
	followed := last+1 < len(p) && !p[last+1].from.After(t)
	if !followed && p[last].lastsUntil(t) {
		r.Lasts = true
		return
	}
	worst := slices.MaxFunc(seen, p.compare)
	r.Ended = &EndedFinding{Finding: *worst.Finding, Worst: p[worst.period].until, LastSeen: p[last].until}
	if followed && p.follows(last+1) {
		r.Ended.Until = p[last+1].from
	}
}

// compare orders sightings by how bad they are, and equal ones by how long they held. The last one
// of a fault would show its recovery.
func (p pastFindings) compare(a, b sighting) int {
	badness := func(s sighting) float64 {
		switch s.Symptom {
		case linkmap.Down:
			return math.Inf(1)
		case linkmap.Lossy:
			// A share of few probes may be too high by chance, so subtract two standard errors.
			return s.Loss - 1/math.Sqrt(float64(s.Samples))
		}
		return float64(s.RTT)
	}
	held := func(s sighting) time.Duration { return p[s.period].until.Sub(p[s.period].from) }
	return cmp.Or(cmp.Compare(badness(a), badness(b)), cmp.Compare(held(a), held(b)))
}
