package status

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/linkmap"
)

const (
	// keptPeriods limits the length of pastFindings. It covers a day, unless the findings change
	// more often than twice a minute.
	keptPeriods = 4096

	// keptPlaces limits the length of Where in a stored finding. Otherwise thousands of failed
	// members in each period would take a gigabyte.
	keptPlaces = 128

	// keptBytes limits the memory of all stored findings. It is enough for a day of one finding
	// with keptPlaces places.
	keptBytes = 7 << 20

	// judgedFor is how long findings stay valid without another call of Map.Judge. It exceeds the
	// longest interval in judgeLocked.
	judgedFor = 20 * time.Second
)

// pastFindings is the history of the map's findings, oldest first. It has gaps where the map was
// not collected.
type pastFindings []period

// period is a time of up to a minute in which the same faults were found. Its findings are those of
// the last call of Map.Judge in that time.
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
	sameFault := func(a, b linkmap.Finding) bool { return a.ID == b.ID && a.Symptom == b.Symptom }
	if n := len(*p); n > 0 {
		last := &(*p)[n-1]
		if now.Sub(last.from) < time.Minute && last.lastsUntil(now) && slices.EqualFunc(last.findings, findings, sameFault) {
			last.until, last.findings = now, findings
			return
		}
	}
	*p = append((*p)[max(0, len(*p)+1-keptPeriods):], period{now, now, findings})
	p.trim()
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
// at t.
func (p pastFindings) at(t time.Time) (findings []linkmap.Finding, unjudged bool) {
	findings = []linkmap.Finding{}
	for _, then := range slices.Backward(p) {
		if !then.from.After(t) && then.lastsUntil(t) {
			return append(findings, then.findings...), false
		}
	}
	return findings, true
}

// ended returns the last record of the finding with this ID up to time t. It returns nil if there
// is none, or if the finding still lasted at t.
func (p pastFindings) ended(id string, t time.Time) *EndedFinding {
	var next time.Time // when the following period began, unless that is after t
	for _, then := range slices.Backward(p) {
		if then.from.After(t) {
			continue
		}
		i := slices.IndexFunc(then.findings, func(f linkmap.Finding) bool { return f.ID == id })
		if i < 0 {
			next = then.from
			continue
		}
		if next.IsZero() && then.lastsUntil(t) {
			return nil
		}
		found := &EndedFinding{Finding: then.findings[i], LastSeen: then.until}
		if then.lastsUntil(next) {
			found.Until = next
		}
		return found
	}
	return nil
}
