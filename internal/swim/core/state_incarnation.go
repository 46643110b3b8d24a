package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wire"
)

// maxJump is how far an incarnation can be above the clock in seconds: 48 days. Most members count from 1, but
// some count in seconds, and their clocks may be wrong.
//
// Without a limit, one forged packet could take a member to the highest incarnation, where it
// can refute nothing for the rest of its life. The limit must not depend on the known
// incarnation: a few forged accusations, each higher than the one before, could then take a
// member to an incarnation that only the member itself believes. With the clock, all members
// have the same limit, as far as their clocks agree, and it rises by itself.
//
// For accusations the limit is refuteRoom lower. Otherwise the others would believe the
// refutation of an accusation at the limit a second late, and by then there may be a new one.
//
// For all updates about this node the limit lies between the two. So this node refutes each accusation
// that another member believes, and that member believes the refutation, even if their clocks
// differ by almost ownRoom seconds.
//
// After a forged message at the limit, the member's new metadata and its leave message can be
// ignored for a minute, and its death for a second. If its program calls UpdateNode more than once
// a second, the incarnation outruns the limit, and the others ignore its updates and refutations
// until the limit has caught up. Meanwhile it stays a member if it answers pings.
const (
	maxJump    = 1 << 22
	refuteRoom = 60
	ownRoom    = refuteRoom / 2
)

// roomFor returns room, or ownRoom if m is this node.
func (c *Core) roomFor(m *member, room int64) int64 {
	if m == c.self {
		return ownRoom
	}
	return room
}

// incarnationsLeft returns how far an incarnation is below the limit.
func incarnationsLeft(now time.Time, incarnation uint32) int64 {
	return now.Unix() + maxJump - int64(incarnation)
}

// incarnationInRange reports whether a member can have reached an incarnation, with room for further
// ones. If not, it counts the message as dropped.
func (c *Core) incarnationInRange(now time.Time, incarnation uint32, room int64) bool {
	if incarnationsLeft(now, incarnation) < room {
		c.dropped(reason.Incarnation)
		return false
	}
	return true
}

// refutable reports whether m could refute an accusation at that incarnation. A member with
// a key can always be accused, because its incarnation is not lowered. At the limit, its acks keep it a member.
func (c *Core) refutable(now time.Time, m *member, incarnation uint32) bool {
	return c.keyed(m) || c.incarnationInRange(now, incarnation, c.roomFor(m, refuteRoom))
}

// keepSuspectable lowers an incarnation near the limit to one above the limit for accusations. That incarnation
// still refutes every accusation. Otherwise one forged alive message would hide a crash for refuteRoom
// seconds. A signed record must stay as it is.
func (c *Core) keepSuspectable(now time.Time, a *wire.Alive) {
	if excess := refuteRoom - 1 - incarnationsLeft(now, a.Incarnation); excess > 0 && !c.credentialOf(a.Vsn).signed {
		a.Incarnation -= uint32(excess)
	}
}
