package gossip

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// userPacer decides when the Delegate is asked for broadcasts. These have a budget of their own, because some
// programs always have broadcasts, and news about members must not wait for them.
type userPacer struct {
	paid    time.Time     // moves on by two intervals with each quick round
	fresh   int           // quick rounds still to come for new broadcasts
	ahead   time.Duration // how far the rounds are ahead of one round per interval
	flooded bool          // new broadcasts filled several packets of the last round
	empty   bool          // the Delegate has no broadcasts, and will say when it has
	unsent  int           // see SetUserUnsent
	step    int           // the last step of the pattern: see UserStep
	turn    int           // the distance of the last Turn, or 0
}

// New broadcasts wait a whole interval when userBurst intervals of their budget are used up.
const userBurst = 12

// urge says that the Delegate may have new broadcasts. If they follow closely on others,
// they get one quick round and not two, because further rounds are likely to carry them too.
func (p *userPacer) urge(now time.Time) {
	p.fresh, p.empty = 2, false
	if p.paid.After(now) {
		p.fresh = 1
	}
}

// next returns when the Delegate is asked next, after the round at last.
func (p *userPacer) next(now, last time.Time, interval time.Duration) time.Time {
	if p.flooded && p.paid.Sub(last) >= userBurst*interval {
		// Longer pauses make up for the quick rounds at the beginning of the flood.
		return last.Add(interval + min(p.ahead, interval/6))
	}
	if p.fresh == 0 {
		return last.Add(interval)
	}
	return swim.MaxTime(last.Add(freshPause(p.paid.Sub(last), interval, userBurst)), now.Add(interval/batchShare))
}

// sent records that a round is being sent, after the one at last.
func (p *userPacer) sent(now, last time.Time, interval time.Duration) {
	if !p.paid.After(now) {
		p.ahead = 0
	}
	if early := interval - now.Sub(last); p.fresh > 0 || early < 0 {
		p.ahead = min(max(0, p.ahead+early), userBurst*interval)
	}
	if p.fresh > 0 {
		p.fresh--
		if p.paid.Sub(now) < userBurst*interval { // rounds for other news must not run up a debt
			p.paid = swim.MaxTime(p.paid, now).Add(2 * interval) // for the repeats too
		}
	}
}

// UserNews says that the Delegate may have new broadcasts.
func (p *Pacer) UserNews(now time.Time) { p.user.urge(now) }

// SetUserUnsent says how many bytes of the Delegate's broadcasts have never been sent. transmit.Empty does not count
// after UserNews, which may be the later of the two.
func (p *Pacer) SetUserUnsent(bytes int) {
	p.user.unsent, p.user.empty = max(0, bytes), bytes < 0 && p.user.fresh == 0
}

// FloodPackets returns how many packets of a round these bytes fill. It is 0 if the transport is slow.
func (p *Pacer) FloodPackets(now time.Time) int {
	if p.Slow(now) {
		return 0
	}
	return p.user.unsent / max(1, p.params.PacketRoom)
}
