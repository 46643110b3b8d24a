package status

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/linkmap"
)

// This file answers questions about the past from the members' records.

// knownSince returns Report.FailuresSince.
func (m *members) knownSince() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.met
}

// explainPast returns a member's state at a past time, the findings of that time, and what remains
// of the evidence until then.
func (s *Server) explainPast(name string, at time.Time) (Explanation, error) {
	all := s.members.asOf(at)
	i := slices.IndexFunc(all, func(m Member) bool { return m.Name == name })
	if i < 0 {
		return Explanation{}, httpapi.Errorf(http.StatusNotFound, "there is no record of %.100q for that time", name)
	}
	why, _ := s.list.Explain(name)
	evidence := evidenceUntil(why.Evidence, at)
	s.members.mu.Lock()
	if kept := s.members.byName[name]; kept != nil && len(evidence) == 0 {
		evidence = evidenceUntil(kept.verdict.Evidence, at)
	}
	s.members.mu.Unlock()
	e := Explanation{Member: all[i]}
	e.add(memberlist.Explanation{Evidence: evidence}, s.collector.findingsAt(at))
	return e, nil
}

func evidenceUntil(evidence []memberlist.Evidence, t time.Time) []memberlist.Evidence {
	return slices.DeleteFunc(slices.Clone(evidence), func(e memberlist.Evidence) bool { return e.At.After(t) })
}

// markOutages sets Unreachable in the slots during which all members of a place were failed. The
// probes do not show that, because failed members are not probed. The first slot starts at begin.
func (m *members) markOutages(place linkmap.Place, begin time.Time, slots []linkmap.Slot) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var inside []*record
	for _, r := range m.byName {
		if r.isIn(place) {
			inside = append(inside, r)
		}
	}
	for i := range slots {
		if begin.After(time.Now()) {
			return
		}
		if allFailed(inside, lastFailure(inside, begin, slots[i].Until)) {
			slots[i].Unreachable = true
		}
		begin = slots[i].Until
	}
}

// isIn reports whether the member is in a group of the map, or is the member that place names.
func (r *record) isIn(place linkmap.Place) bool {
	if place.Member != "" {
		return r.Name == place.Member
	}
	// The map calls the members of a zone that have no rack "ZONE/-".
	return place.Group != "" && (strings.HasPrefix(r.Group+"/", place.Group+"/") || r.Group+"/-" == place.Group)
}

// lastFailure returns the time of the last failure between from and until, or else from.
func lastFailure(records []*record, from, until time.Time) time.Time {
	last := from
	for _, r := range records {
		for _, c := range r.changes {
			if c.state == memberlist.StateDead && c.at.After(last) && !c.at.After(until) {
				last = c.at
			}
		}
	}
	return last
}

// allFailed reports whether at time t one of the members was failed, and none was alive.
func allFailed(records []*record, t time.Time) bool {
	failed := false
	for _, r := range records {
		c, known := r.changeBefore(t)
		if known && c.state == memberlist.StateAlive {
			return false
		}
		failed = failed || c.state == memberlist.StateDead
	}
	return failed
}
