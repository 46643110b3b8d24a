package pushpull

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// longestConfirmation bounds the wait of confirmMembers, because members that have gone never answer.
const longestConfirmation = 500 * time.Millisecond

// confirmMembers precedes the answer to a node that may have no other source of members: see core.Core.PingStale.
func (e *Exchanger) confirmMembers() {
	deadline := time.Now().Add(min(longestConfirmation, e.streams.Timeout()/4))
	for pause := time.Millisecond; time.Now().Before(deadline); pause *= 2 {
		var waits bool
		e.driver.Step(func(s *core.Core, now time.Time) { waits = s.PingStale(now) })
		if !waits || !wait.Sleep(e.life.Context(), min(pause, time.Until(deadline))) {
			return
		}
	}
}
