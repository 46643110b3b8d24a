package pushpull

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// fromLoneNode reports whether the sender of a request may have no other source of members: it joins, or follows a referral.
func (s *Remote) fromLoneNode() bool { return s.count() <= 1 }

// confirmMembers takes at most 1/confirmShare of TCPTimeout, because the dialer waits for its answer.
const confirmShare = 4

// confirmMembers precedes the answer to such a node: see core.Core.PingStale.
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
