package pushpull

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// fromLoneNode reports whether the sender of a request lists no member but itself. Such a node may
// be joining or following a referral, and then relies on the answer alone.
func (s *Remote) fromLoneNode() bool { return s.count() <= 1 }

// confirmMembers takes at most 1/confirmShare of TCPTimeout, because the dialer waits for its
// answer.
const confirmShare = 4

// confirmMembers runs before this node sends its member list to a lone node. It pings the members
// that core.Core.PingStale considers stale, and waits briefly for their acks, so that the lone node
// does not adopt members that are gone.
func (e *Exchanger) confirmMembers() {
	began := time.Now()
	for delay := time.Millisecond; ; delay *= 2 {
		var timeout time.Duration
		e.driver.Step(func(s *core.Core, now time.Time) { timeout = s.PingStale(now) })
		left := min(timeout, e.streams.Timeout()/confirmShare) - time.Since(began)
		if left <= 0 || !wait.Sleep(e.life.Context(), min(delay, left)) {
			return
		}
	}
}
