package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/transmit"
)

// userPacer decides when the Delegate is asked for broadcasts. These have a budget of their own, because some
// programs always have broadcasts, and updates about members must not wait for them.
type userPacer struct {
	paid  time.Time // moves on by two intervals with each quick round
	fresh int       // quick rounds still to come for new broadcasts
	empty bool      // the Delegate has no broadcasts, and will say when it has
	step  int       // the last step of the pattern: see UserStep
	turn  int       // the distance of the last Turn, or 0
}

// New broadcasts wait a whole interval when userBurst intervals of their budget are used up.
const userBurst = 12

// next returns when the Delegate is asked next, after the round at last.
func (p *userPacer) next(now, last time.Time, interval time.Duration) time.Time {
	if p.fresh == 0 {
		return last.Add(interval)
	}
	return swim.MaxTime(last.Add(freshPause(p.paid.Sub(last), interval, userBurst)), now.Add(interval/batchShare))
}

// ExpectBroadcasts says that the Delegate may have new broadcasts. If they follow closely on others,
// they get one quick round and not two, because further rounds are likely to carry them too.
func (p *Pacer) ExpectBroadcasts(now time.Time) {
	p.user.fresh, p.user.empty = 2, false
	if p.user.paid.After(now) {
		p.user.fresh = 1
	}
}

// SetBacklog says what waits in the Delegate. Empty does not count after ExpectBroadcasts, which may be the later of the two.
func (p *Pacer) SetBacklog(b transmit.Backlog) {
	p.backlog, p.user.empty = b, b.Empty && p.user.fresh == 0
}
