package linkmap

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// Alert says that a finding has lasted for 15 s, or that it has then been gone for a minute. The
// delays keep a fault from raising several alerts while the evidence comes in.
//
// An alert is raised again, with the same ID, if its symptom becomes Down or more hosts fail. It
// does not recover while its members are dead, even if a larger fault has taken the place of its
// finding.
type Alert struct {
	Recovered bool
	Finding
}

// alert tracks one finding across calls of Judge, before and after its Alert is raised.
type alert struct {
	Finding
	first, last time.Time // when Judge first and last reported the finding
	raised      *Finding  // the finding when the alert was raised; nil until then
	raisedAt    time.Time
}

// Judge names what is broken now, and returns the new alerts.
func (m *Map) Judge(now time.Time) (alerts []Alert) {
	m.pruneGone(now)
	m.matchLegs(now)
	m.learnUsual(now)
	down, others := m.findDown(now, m.evidence(now))
	m.findings = slices.Concat(down, m.findLoss(slices.Clone(others)), m.findSlowHosts(others), m.findSlowLinks(now))
	for i := range m.findings {
		m.track(now, &m.findings[i])
	}
	for _, id := range slices.Sorted(maps.Keys(m.alerts)) {
		switch a := m.alerts[id]; {
		case a.raised == nil && a.last.Before(now):
			delete(m.alerts, id)
		case a.last.Equal(now) && a.due(now):
			a.raised = new(a.Finding)
			a.raisedAt = now
			alerts = append(alerts, Alert{false, a.Finding})
		case now.Sub(a.last) >= clearAfter && !m.stillDead(&a.Finding):
			delete(m.alerts, id)
			alerts = append(alerts, Alert{true, *a.raised})
		}
	}
	return alerts
}

// track gives f its ID and text, fills in what earlier calls of Judge knew about the same fault,
// and stores f in its alert.
func (m *Map) track(now time.Time, f *Finding) {
	f.ID = f.id()
	a := cmp.Or(m.alerts[f.ID], &alert{Finding: *f, first: now})
	if f.Symptom != Down && a.Symptom != Down && a.Since.Before(f.Since) {
		f.Since = a.Since // the fault's first probes have left the window
	}
	sameOutage := a.Symptom == Down && !f.Since.After(a.last)
	if f.Symptom == Down && (sameOutage || a.Loss >= cutLoss) {
		// Dead members are not probed, so keep the last known direction.
		f.Direction = cmp.Or(f.Direction, a.Direction)
	}
	f.Text = m.sentence(f)
	a.Finding = *f
	a.last = now
	m.alerts[f.ID] = a
	// Only the alert needs this long list, and callers may keep thousands of findings.
	f.failed = nil
}

// due reports whether the alert must be raised now: for the first time, or because the fault has
// become worse.
func (a *alert) due(now time.Time) bool {
	if a.raised == nil {
		return now.Sub(a.first) >= raiseAfter
	}
	wasDown := a.raised.Symptom == Down || a.raised.Loss >= cutLoss
	isWorse := !wasDown || len(a.Where) > len(a.raised.Where)
	return a.Symptom == Down && isWorse && now.Sub(a.raisedAt) >= clearAfter
}

// stillDead reports whether all the members that f is about are dead.
func (m *Map) stillDead(f *Finding) bool {
	members := f.failed
	if members == nil {
		for _, s := range m.sources {
			if anyHas(f.Where, s) && s.State != memberlist.StateLeft {
				members = append(members, s.Name)
			}
		}
	}
	return members != nil && !slices.ContainsFunc(members, func(name string) bool {
		return m.byName[name] == nil || m.byName[name].State != memberlist.StateDead
	})
}
