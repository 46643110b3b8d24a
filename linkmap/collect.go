package linkmap

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/rate"
)

// This file fetches the members' probe logs. Each request asks for a part that fits into one
// packet:
//
//   - A tail has all records since the previous tail. It is fetched once in each period.
//   - A sample has evenly thinned probes from an older time range.
//   - A row has the member's last round trip to every other member. It is fetched only in a cluster
//     so large that the first sample cannot have a probe of each member.
//
//	   samples, the newest first          tail     tail     tail
//	├────────────┼───────────┼───────┼──────────┼────────┼────────┼──►
//	-6 h                   -10 min   -70 s    first     once in a period
//
// A collector behind NAT gets no logs, because its pings do not come from the address that it
// advertises. The logs have only probes, so the history has no suspect states or per-member
// measurements.

// Request is a ping that asks a member for a part of its probe log.
type Request struct {
	Member string
	Want   []byte

	kind   probelog.Kind
	oldest time.Time // the start of the requested time range
	roster []uint32  // the members' hashes, in the order of a row's answer
}

// fetch is the progress of reading one member's log. The map keeps up with the log by asking for
// its tail, which is the probes that the member has recorded since the last such request.
type fetch struct {
	cursor       uint64
	nextTail     time.Time
	next         time.Time // the earliest time for the next request
	asking       bool
	requests     int
	failures     int          // unanswered requests in a row
	failingSince time.Time    // when the first of those requests failed
	quota        rate.Limiter // limits how many probes the log may claim

	reached time.Time // how far back the map has fetched; zero before the first answer
	begins  time.Time // how far back the member's own log goes
}

func (f *fetch) answered() bool { return !f.reached.IsZero() }

// silent reports whether a member that has sent its log before no longer sends it.
func (f *fetch) silent() bool { return f.answered() && f.failures >= silentAfter }

// period returns how often the map asks each member for its new probes (a tail).
func (m *Map) period() time.Duration {
	return min(max(time.Duration(len(m.roster))*periodPerMember, shortestPeriod), longestPeriod)
}

// Requests returns the requests that are due. Each must end with a call of Handle.
func (m *Map) Requests(now time.Time) (due []Request) {
	for range m.sources {
		if !m.budget.Allows(now, requestBurst) {
			break
		}
		m.lastChecked = (m.lastChecked + 1) % len(m.sources)
		s := m.sources[m.lastChecked]
		if s.gone() || s.asking || now.Before(s.next) {
			continue
		}
		if r, ok := m.wanted(now, s); ok {
			s.asking = true
			m.spend(packetOverhead + estimatedAnswer)
			due = append(due, Request{
				Member: s.Name,
				Want:   r.Encode(),
				kind:   r.Kind,
				oldest: now.Add(-r.MaxAge),
				roster: m.roster,
			})
		}
	}
	return due
}

func (m *Map) spend(bytes int) {
	m.budget.Spend(time.Duration(bytes) * time.Second / time.Duration(m.o.Rate))
}

// wanted returns the most urgent request for s, or false if none is due.
func (m *Map) wanted(now time.Time, s *source) (probelog.Request, bool) {
	switch have := now.Sub(s.reached); {
	case !s.answered():
		return probelog.Request{Kind: probelog.Tail, MaxAge: firstTail * m.o.Interval}, true
	case !now.Before(s.nextTail):
		return probelog.Request{Kind: probelog.Tail, Key: s.cursor, MaxAge: keptWhole}, true
	case m.lacksRow(s):
		return probelog.Request{Kind: probelog.Row, Key: probelog.Digest(m.roster), MaxAge: m.round() + m.o.Interval}, true
	case !m.lacks(now, s, lookBack):
		return probelog.Request{}, false
	case have < keptWhole:
		return probelog.Request{Kind: probelog.Sample, MinAge: have, MaxAge: keptWhole}, true
	default:
		// Each member's share of allSamples, minus the sample that it has already sent.
		packets := max(1, allSamples/len(m.roster)-1)
		span := max(keptWhole, lookBack/time.Duration(packets))
		return probelog.Request{Kind: probelog.Sample, MinAge: have, MaxAge: min(lookBack, have+span)}, true
	}
}

func (m *Map) lacksRow(s *source) bool {
	return s.rowRoster == nil && rowFrom <= len(m.roster) && len(m.roster) <= MaxPlaces
}

// lacks reports whether the map must fetch more samples from s to have its log back to age. In a
// very large cluster only some members are asked for samples.
func (m *Map) lacks(now time.Time, s *source, age time.Duration) bool {
	hasOlder := s.reached.After(s.begins)
	needsOlder := now.Sub(s.reached) < min(age, lookBack)
	return hasOlder && needsOlder && s.hash%uint32(len(m.roster)) < allSamples/2
}

// Handle takes the answer to a request. got is empty if there was none. The map then asks again,
// less and less often.
func (m *Map) Handle(now time.Time, r Request, got []byte) {
	m.spend(len(got) - estimatedAnswer)
	s := m.byName[r.Member]
	if s == nil || !s.asking {
		return
	}
	s.asking = false
	answer, err := probelog.DecodeAnswer(r.kind, got)
	if err != nil {
		s.next = now.Add(min(requestInterval<<min(s.failures, retryDoublings), max(m.period(), longestRetry)))
		s.failures++
		if s.failures == 1 {
			s.failingSince = now
		}
		return
	}
	s.requests++
	if s.requests >= quickRequests {
		s.next = now.Add(requestInterval)
	}
	s.failures = 0
	s.health = answer.Health
	s.begins = now.Add(-answer.Reach)
	switch r.kind {
	case probelog.Tail:
		m.handleTail(now, s, r, &answer)
	case probelog.Sample:
		m.handleSample(now, s, r, &answer)
	case probelog.Row:
		s.rowRoster = r.roster
		if len(answer.Data) == len(r.roster) {
			s.row = slices.Clone(answer.Data)
		}
	}
	m.prune(now, s)
}

func (m *Map) handleTail(now time.Time, s *source, r Request, a *probelog.Answer) {
	if !s.answered() {
		s.reached = r.oldest
		s.thinned = m.tick(r.oldest)
		s.logFrom = m.tick(r.oldest)
		s.logUntil = s.logFrom
	}
	for _, e := range a.Entries {
		s.logUntil = max(s.logUntil, m.tick(now.Add(-e.Age)))
		if e.Result() == probelog.Received {
			s.received = append(s.received, newProbe(s.logUntil, e))
		} else if m.plausible(s) {
			s.sent = append(s.sent, newProbe(s.logUntil, e))
		}
	}
	s.cursor = a.Next
	s.logFrom = max(s.logFrom, m.tick(s.begins))
	if !a.More {
		// Give each member its own offset in the period, so that the answers do not all arrive at
		// once.
		period := m.period()
		phase := (now.Sub(m.epoch) + time.Duration(s.hash)*time.Millisecond) % period
		s.logUntil = max(s.logUntil, m.tick(now))
		s.nextTail = now.Add(period - phase)
	}
}

// plausible reports whether s can really have made one more probe at s.logUntil. It allows three
// probes in two ProbeIntervals, after a burst of 15. This keeps a forged log from outweighing the
// true ones.
func (m *Map) plausible(s *source) bool {
	return s.quota.Take(m.time(s.logUntil), m.o.Interval*2/3, plausibleBurst*m.o.Interval)
}

func (m *Map) handleSample(now time.Time, s *source, r Request, a *probelog.Answer) {
	var older []probe
	at := m.tick(r.oldest)
	for _, e := range a.Entries {
		at = max(at, m.tick(now.Add(-e.Age)))
		if at < m.tick(s.reached) && e.Result() != probelog.Received {
			older = append(older, newProbe(at, e))
		}
	}
	s.sent = slices.Concat(older, s.sent)
	s.reached = r.oldest
	m.usual.outdated = true
}

func newProbe(at tick, e probelog.Entry) probe {
	return probe{at: at, peer: e.Peer, value: e.Value, result: e.Result()}
}

// Coverage says whose logs a map has.
type Coverage struct {
	Members int `json:"members"` // that are alive or suspect
	Logs    int `json:"logs"`    // members whose logs the map reads; others cannot be reached or run another implementation
	Pending int `json:"pending"` // members whose logs are still being fetched

	// Ambiguous are members whose names have the same hash. Probes to them cannot be told apart,
	// and are left out.
	Ambiguous []string `json:"ambiguous,omitempty"`
}

// Coverage returns whose logs the map has, back to that age.
func (m *Map) Coverage(now time.Time, age time.Duration) Coverage {
	c := Coverage{Members: len(m.roster)}
	for _, s := range m.sources {
		if s.gone() {
			continue
		}
		if s.answered() && !s.silent() {
			c.Logs++
		}
		incomplete := !s.answered() || m.lacksRow(s) || m.lacks(now, s, age)
		if incomplete && s.failures == 0 {
			c.Pending++
		}
		if m.byHash[s.hash] == nil {
			c.Ambiguous = append(c.Ambiguous, s.Name)
		}
	}
	return c
}
