package gossip

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim/table"
)

// answered remembers which members recently got updates piggybacked on a reply, such as an ack.
// Each update is sent only a few times, and one member that pings very often must not get all those
// copies. It is a ring buffer that grows, up to answeredLast entries, only if its oldest entry is
// still recent.
type answered struct {
	last []answer
	next int
}

type answer struct {
	member *table.Member
	at     time.Duration // when the answer was sent, counted from the table's epoch
	newest uint64        // identifies the newest queued update at that time
}

// answeredLast is how many replies with piggybacked updates are remembered. By default no update is
// sent that often. So its copies go to different members, even if pings are forged in many names.
const answeredLast = 32

// MayAnswer reports whether updates may be piggybacked on a reply to m, and if so records that
// reply. They may not if m has already got the newest update that way within the last window of
// time. at is the current time, counted from any fixed moment.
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
	noFreeSlot := len(a.last) == 0 || a.last[a.next].at > windowStart // the oldest entry is still recent
	if noFreeSlot && len(a.last) < answeredLast {
		a.last = slices.Insert(a.last, a.next, answer{})
	}
	a.last[a.next] = answer{m, at, newest}
	a.next = (a.next + 1) % len(a.last)
	return true
}
