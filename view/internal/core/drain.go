package core

import (
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// A cancelled job may take a while to return. Its member keeps the lease meanwhile, and names the key in its
// renewals. So only that key waits:
//
//	cancelled          drain limit              only overdue jobs remain
//	├── draining ──────┼── the member's other ──┼── it acknowledges no view, and is expelled
//	                       jobs drain too
//
// The other jobs drain first, because they would run twice if the lease ended under them.

// maxNamed is how many keys a renewal names, so that it fits into a packet. With more, the whole view waits.
const maxNamed = 128

// drainer has the time limit of a member's cancelled jobs.
type drainer struct {
	drain   time.Duration // Config.Drain
	limit   time.Duration // drain at first; see returned
	resetAt time.Duration // when limit falls back to drain, unless a job drains
	ending  int           // how many jobs are revoked
	overdue int           // how many of these have passed the limit
}

func (m *member) revoke(key string, h *hold) {
	if h.revoked == 0 {
		extensionOver := m.ending == 0 && m.clock() > m.resetAt // a slow job may have raised the limit: see returned
		if extensionOver || m.leaving {
			m.limit = m.drain
		}
		h.revoked = m.clock()
		h.planned = m.mayWork()
		m.ending++
		m.revoked = append(m.revoked, key)
	}
}

// markOverdue runs before each regular renewal.
func (m *member) markOverdue() {
	if m.overdue == m.ending {
		return
	}
	for _, h := range m.holds {
		if h.revoked > 0 && !h.overdue && m.clock()-h.revoked > m.limit {
			h.overdue = true
			m.overdue++
		}
	}
	if m.overdue > 0 {
		m.review()
	}
}

// stuck reports whether this member waits for its expulsion, so that other members get the keys of its overdue jobs.
func (m *member) stuck() bool { return m.overdue > 0 && m.overdue == len(m.holds) }

// abstains reports whether a bootstrap need not wait for this member to take a place.
func (m *member) abstains() bool { return m.stuck() || m.resigned() }

// returned follows the end of a revoked job. An overdue job that returns was slow, not hung, and the limit grows.
// Otherwise each return of an expelled member would cause a handover that expels the next one.
// For a while, the limit is twice the time that the job took to drain.
func (m *member) returned(h *hold) {
	if h.overdue {
		m.overdue--
		m.limit = max(m.limit, extendedDrain(m.clock()-h.revoked))
	}
	if m.clock()-h.revoked > m.drain {
		m.resetAt = m.clock() + m.limit + relapse
	}
	m.renewAt = min(m.renewAt, m.clock()+returnReportDelay(m.summary.Lease)) // other members wait for this update
	m.ending--
	if m.ending == 0 {
		m.renewNow()
	}
}

// acked returns the oldest view on which this member still acts. If that is not the newest, partial says which
// keys are behind. A member that wants to be expelled acknowledges no view.
func (m *member) acked() (oldest uint64, partial state.Settlement) {
	if m.stuck() || m.withdraws() {
		return 0, partial
	}
	newest := m.newest().Number
	var behind []uint64
	oldest = newest
	for key, h := range m.holds {
		if h.view < newest {
			oldest = min(oldest, h.view)
			behind = append(behind, state.Hash(key))
		}
	}
	if 0 < oldest && oldest < newest && len(behind) <= maxNamed {
		slices.Sort(behind)
		partial = state.Settlement{View: newest, Draining: behind}
	}
	return oldest, partial
}

// lateKeys returns the sorted keys whose jobs have outlasted Config.Drain.
func (m *member) lateKeys() []string {
	if m.ending == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.holds)), func(key string) bool {
		h := m.holds[key]
		return h.revoked == 0 || m.clock()-h.revoked <= m.drain
	})
}
