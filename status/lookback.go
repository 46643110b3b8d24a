package status

import (
	"net/http"
	"slices"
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

// mapChanges returns the states for Map.SetChanges.
func (s *Server) mapChanges() map[string][]linkmap.Change {
	suspects := s.suspects()
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	all := map[string][]linkmap.Change{}
	for name, r := range s.members.byName {
		if since, suspect := suspects[name]; suspect && !r.gone() {
			all[name] = append(r.mapChanges(), linkmap.Change{State: memberlist.StateSuspect, At: since})
		} else {
			all[name] = r.mapChanges()
		}
	}
	return all
}

// mapChanges returns a copy of the record's changes. An unknown state counts as left, which is
// neither loss nor an outage, and does not hide the outage of a group.
func (r *record) mapChanges() []linkmap.Change {
	all := make([]linkmap.Change, len(r.changes))
	for i, c := range r.changes {
		all[i] = linkmap.Change{State: c.state, At: c.at}
		if c.state == stateUnknown {
			all[i].State = memberlist.StateLeft
		} else if c.lossy {
			all[i].State = memberlist.StateAlive
		}
	}
	return all
}
