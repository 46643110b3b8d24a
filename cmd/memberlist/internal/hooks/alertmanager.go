package hooks

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// resendInterval is how often the firing alerts are sent again, because Alertmanager forgets them when it restarts.
	resendInterval = 30 * time.Second

	// alertLease is how long Alertmanager keeps an alert firing after the agent has last sent it.
	alertLease = 5 * time.Minute

	// maxAlerts is how many alerts one handler keeps. A further one replaces the oldest.
	maxAlerts = 16384

	// plainFailure is how long the failure of a plain member fires, because no member-reap ends it.
	plainFailure = 24 * time.Hour
)

// alert has the form of Alertmanager's API v2.
type alert struct {
	Labels      map[string]string `json:"labels"` // the identity of the alert
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"` // in an alertSet, zero unless the end is known
}

// newAlert leaves the observer out of the labels where it can, so that several agents raise one alert for one fault.
func newAlert(e *Event, now time.Time) *alert {
	a := &alert{Annotations: map[string]string{"summary": shorten(e.summary(), maxSummary), "observer": e.Observer}, StartsAt: now}
	switch e.Kind {
	case "member-failed":
		a.Labels = map[string]string{"alertname": "MemberlistMemberFailed", "severity": "warning", "member": e.Name}
		if e.Event.Event != "" { // from package status
			a.EndsAt = now.Add(plainFailure)
		}
	case "trouble":
		f := e.Finding
		a.Labels = map[string]string{"alertname": "MemberlistTrouble", "severity": "critical", "finding": f.ID, "kind": string(f.Kind), "symptom": string(f.Symptom)}
	case "link-slow":
		a.Labels = map[string]string{"alertname": "MemberlistLinkSlow", "severity": "warning", "member": e.Name, "observer": e.Observer}
	}
	if e.cluster != "" {
		a.Labels["cluster"] = e.cluster
	}
	return a
}

// alertSet has the alerts of one handler. It is a state and not a queue, so that an Alertmanager that was away learns
// what is true now, and no end of an alert is lost.
type alertSet struct {
	changed chan struct{} // filled and closed under Runner.mu

	mu     sync.Mutex
	firing map[string]*alert // by Event.alertKey
	ended  []*alert          // oldest first; until they are sent, or their lease has run out
	events int               // that have changed the set since the last call of take
}

func newAlertSet() *alertSet {
	return &alertSet{changed: make(chan struct{}, 1), firing: map[string]*alert{}}
}

// update begins an alert if filter selects e. The end of an alert needs no filter.
func (s *alertSet) update(e *Event, filter Filter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := e.alertKey()
	now := time.Now()
	begins := e.beginsAlert() && filter.Matches(e.Kind, "")
	changed := s.end(key, now) // also before a new beginning, whose labels may differ
	if alertOf[e.Kind] == "member-failed" {
		changed = s.end(Event{Kind: "link-slow", Observer: e.Observer, cluster: e.cluster}.alertKey()+e.Name, now) || changed // no link-ok comes for a member that is gone
	}
	if begins && len(s.firing) == maxAlerts {
		count("dropped", 1)
		delete(s.firing, s.oldest()) // its lease ends it
	}
	if begins {
		a := newAlert(e, now)
		s.firing[key], changed = a, true
		s.ended = slices.DeleteFunc(s.ended, func(old *alert) bool { return maps.Equal(old.Labels, a.Labels) })
	}
	if changed {
		s.events++
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}

// oldest returns the key of the alert that has been firing for longest. It expects the lock.
func (s *alertSet) oldest() (key string) {
	var first *alert
	for k, a := range s.firing {
		if first == nil || a.StartsAt.Before(first.StartsAt) {
			key, first = k, a
		}
	}
	return key
}

// end reports whether the alert was firing. It expects the lock.
func (s *alertSet) end(key string, now time.Time) bool {
	a := s.firing[key]
	if a != nil {
		delete(s.firing, key)
		a.EndsAt = now
		s.ended = append(s.ended[max(0, len(s.ended)+1-maxAlerts):], a)
	}
	return a != nil
}

// take returns what Alertmanager is to be told now, and a function to call if it has arrived.
func (s *alertSet) take(now time.Time) (alerts []alert, events int, arrived func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.firing)) {
		if a := *s.firing[key]; !a.EndsAt.IsZero() && now.After(a.EndsAt) {
			s.end(key, now)
		} else {
			a.EndsAt = now.Add(alertLease)
			alerts = append(alerts, a)
		}
	}
	s.ended = slices.DeleteFunc(s.ended, func(a *alert) bool { return now.Sub(a.EndsAt) > alertLease })
	sent := map[*alert]bool{}
	for _, a := range s.ended {
		alerts = append(alerts, *a)
		sent[a] = true
	}
	events, s.events = s.events, 0
	return alerts, events, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ended = slices.DeleteFunc(s.ended, func(a *alert) bool { return sent[a] })
	}
}

// alertLoop sends the alerts of w after each change, and every resendInterval. It ends when w is closed.
func (r *Runner) alertLoop(w *worker) {
	for {
		select {
		case _, open := <-w.alerts.changed:
			if !open {
				return
			}
		case <-time.After(resendInterval):
		}
		alerts, events, arrived := w.alerts.take(time.Now())
		if len(alerts) == 0 {
			continue
		}
		body, _ := json.Marshal(alerts) // an alert has nothing that JSON refuses
		log := r.logOf(w.Handler, w.number.Load())
		if err := r.post(w.webhook, content{body: body}, r.current().WebhookKey, log); err != nil {
			count("failed", float32(events))
			log.Error("handler has failed", "alerts", len(alerts), "err", err)
		} else {
			count("ok", float32(events))
			arrived()
		}
	}
}
