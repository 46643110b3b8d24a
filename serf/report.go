package serf

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// Stats returns numbers for a status page:
//
//	members, failed, left                   members, and how many of them are gone
//	health_score                            of memberlist; 0 is good
//	member_time, event_time, query_time     the Lamport clocks
//	intent_queue, event_queue, query_queue  messages that wait for gossip
//	event_gaps                              Lamport times without an event here: under way, or missed
//	event_backlog                           events that wait for the program
//	coordinate_resets                       unless coordinates are disabled
//	encrypted                               true or false
func (s *Serf) Stats() map[string]string {
	c := read(s, (*core.Core).Stats)
	stats := map[string]string{}
	for key, value := range map[string]any{
		"members": c.Members, "failed": c.Failed, "left": c.Left, "health_score": s.list.GetHealthScore(),
		"member_time": c.MemberTime, "event_time": c.EventTime, "query_time": c.QueryTime,
		"intent_queue": c.IntentQueue, "event_queue": c.EventQueue, "query_queue": c.QueryQueue,
		"event_gaps": c.EventGaps, "event_backlog": c.Backlog, "encrypted": s.EncryptionEnabled(),
	} {
		stats[key] = fmt.Sprint(value)
	}
	if s.hasCoordinates() {
		stats["coordinate_resets"] = fmt.Sprint(s.coordinates.client.Stats().Resets)
	}
	return stats
}

// Dropped returns how many messages and events this node has dropped, by reason, such as "slow
// program" or "malformed". The log says what to do about each. Copies of a message do not count.
//
// Events that never arrived are counted minutes late, and the count can be too low. "event_gaps" in
// [Serf.Stats] shows them first.
func (s *Serf) Dropped() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.dropped)
}

// report writes the log and the metrics of a step.
func (s *Serf) report(fx *core.Effects) {
	for _, change := range fx.Changes {
		s.logChange(change)
	}
	for _, e := range fx.UserEvents {
		s.countNamed(meter.SerfEvents, string(e.Name))
	}
	for _, r := range fx.Requests {
		s.countNamed(meter.SerfQueries, r.Name)
	}
	for _, r := range fx.Replies {
		s.meter.Report(replyCounter(r), 1)
	}
	if fx.RejoinFailed {
		s.log.Write(logs.SerfSnapshotNotJoined)
	}
	for _, d := range fx.Drops {
		s.meter.ReportReason(meter.SerfDropped, d.Count, string(d.Reason))
		s.log.Write(logs.SerfDropped, string(d.Reason), d.What, d.Reason.Advice())
	}
}

func replyCounter(r core.Reply) *meter.Metric {
	switch {
	case r.Ack && r.Duplicate:
		return meter.SerfDuplicateAcks
	case r.Ack:
		return meter.SerfAcks
	case r.Duplicate:
		return meter.SerfDuplicateResponses
	}
	return meter.SerfResponses
}

// changeReports has, for each kind of change, the word that operators search for in logs, and the
// counter.
var changeReports = [...]struct {
	word    string
	counter *meter.Metric
}{
	core.KindJoin:   {"EventMemberJoin", meter.SerfJoin},
	core.KindLeave:  {"EventMemberLeave", meter.SerfLeft},
	core.KindFailed: {"EventMemberFailed", meter.SerfFailed},
	core.KindUpdate: {"EventMemberUpdate", meter.SerfUpdate},
	core.KindReap:   {"EventMemberReap", nil},
}

func (s *Serf) logChange(change core.Change) {
	m, r := change.Member, changeReports[change.Kind]
	if change.Forced {
		r.word += " (forced)"
	}
	s.log.Write(logs.SerfMember, r.word, m.Name, m.Addr)
	if r.counter != nil {
		s.meter.Report(r.counter, 1)
	}
	if !change.FailedAt.IsZero() && time.Since(change.FailedAt) < setting(s.live().FlapTimeout, defaults.FlapTimeout) {
		s.meter.Report(meter.SerfFlap, 1)
	}
	if _, err := message.DecodeTags(m.Meta); err != nil && m.Live() {
		s.drop(core.Malformed, "some tags of "+m.Name)
	}
}

// logConflict reports two nodes with one name. This node may be either of them.
func (s *Serf) logConflict(listed, other *memberlist.Node) {
	if listed.Name != s.conf.NodeName {
		s.log.Write(logs.SerfConflict, listed.Name, listed.Address(), other.Address())
		return
	}
	if self, ok := s.member(listed.Name); ok && self.Address() == other.Address() {
		other = listed
	}
	s.log.Write(logs.SerfOwnConflict, other.Address())
}

// metricNames holds the names of the events and queries that have their own metric. Their number
// and length are limited, because they come from the network and a sink keeps each metric forever.
type metricNames struct {
	mu    sync.Mutex // no other lock is taken while it is held
	known map[string]bool
}

const maxMetricNames, maxMetricNameLen = 128, 128

func (n *metricNames) admit(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known == nil {
		n.known = map[string]bool{}
	}
	if len(n.known) < maxMetricNames && len(name) <= maxMetricNameLen {
		n.known[name] = true
	}
	return n.known[name]
}

func (s *Serf) countNamed(counter *meter.Metric, name string) {
	s.meter.Report(counter, 1)
	if s.metricNames.admit(name) {
		s.meter.ReportNamed(counter, name)
	}
}

func (s *Serf) measureQueues() {
	measure := func(name string, sample *meter.Metric, depth int) {
		s.meter.Report(sample, depth)
		if depth >= setting(s.live().QueueDepthWarning, defaults.QueueDepthWarning) {
			s.log.Write(logs.SerfQueueDeep, name, depth)
		}
	}
	c := read(s, (*core.Core).Stats)
	measure("Intent", meter.SerfIntentQueue, c.IntentQueue)
	measure("Event", meter.SerfEventQueue, c.EventQueue)
	measure("Query", meter.SerfQueryQueue, c.QueryQueue)
}
