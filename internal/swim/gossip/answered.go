package gossip

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim/table"
)

// answered remembers which members got gossip with an answer, and when. A new entry overwrites the
// oldest. If the oldest is still recent, the ring grows instead, up to answeredLast entries. So it is
// short in a quiet node.
type answered struct {
	last []answer
	next int
}

type answer struct {
	member *table.Member
	at     time.Duration // since the first member was inserted
	newest uint64        // the newest update at that time
}

// answeredLast is above the transmit limit of any cluster with default settings. So forged pings in the names
// of many members still spread the updates among these members.
const answeredLast = 32

// MayAnswer reports whether an answer to m may carry gossip, and notes that it does. It may not if m has got
// the newest update with an answer within pause. at is the present time, from any fixed moment on.
func (q *Queue) MayAnswer(m *table.Member, at, window time.Duration) bool {
	a := &q.answered
	newest := q.queue.Newest()
	windowStart := at - window
	n := len(a.last)
	for i := 1; i <= n; i++ {
		e := &a.last[(a.next-i+n)%n]
		if e.at <= windowStart {
			break
		}
		if e.member == m && e.newest == newest {
			return false
		}
	}
	noFreeSlot := len(a.last) == 0 || a.last[a.next].at > windowStart // the oldest answer still counts
	if noFreeSlot && len(a.last) < answeredLast {
		a.last = slices.Insert(a.last, a.next, answer{})
	}
	a.last[a.next] = answer{m, at, newest}
	a.next = (a.next + 1) % len(a.last)
	return true
}
