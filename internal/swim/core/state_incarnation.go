package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node rejects incarnations above a limit: its Unix time in seconds plus maxJump, which is 48
// days. Most members count from 1, but some start at their Unix time, and their clocks may be
// wrong.
//
// Without a limit, one forged packet could raise a member to the highest incarnation, and the
// member could never refute again. The limit must not depend on the known incarnation: a series of
// forged suspect messages, each higher than the last, could then raise a member to an incarnation
// that no other member accepts. A limit based on the clock is the same for all members, as far as
// their clocks agree, and rises by itself.
//
// For suspect and dead messages, the limit is lower by refuteRoom. Otherwise the refutation of a
// message at the limit would be accepted only a second later, and by then there may be a new forged
// message.
//
// For all messages about this node, the limit is halfway between the two (ownRoom). So this node
// refutes every message that another member accepts, and that member accepts the refutation, even
// if their clocks differ by almost ownRoom seconds.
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

// roomFor returns how far an incarnation of m must stay below the highest acceptable one: ownRoom
// if m is this node, and otherwise room.
func (c *Core) roomFor(m *member, room int64) int64 {
	if m == c.self {
		return ownRoom
	}
	return room
}

// incarnationsLeft returns how far an incarnation is below the highest that this node accepts now.
func incarnationsLeft(now time.Time, incarnation uint32) int64 {
	return now.Unix() + maxJump - int64(incarnation)
}

// incarnationInRange reports whether an incarnation is at least room below the highest acceptable
// one. If not, it reports the message as dropped.
func (c *Core) incarnationInRange(now time.Time, incarnation uint32, room int64) bool {
	if incarnationsLeft(now, incarnation) < room {
		c.dropped(reason.Incarnation)
		return false
	}
	return true
}

// refutable reports whether a suspect or dead message leaves m room to refute with a higher
// incarnation that members accept.
//
// It is always true for a member that signs its updates. A signed incarnation cannot be lowered
// (keepSuspectable), so near the limit nobody could otherwise suspect that member. If it cannot
// refute, its acks keep it listed.
func (c *Core) refutable(now time.Time, m *member, incarnation uint32) bool {
	return c.keyed(m) || c.incarnationInRange(now, incarnation, c.roomFor(m, refuteRoom))
}

// keepSuspectable keeps a forged alive message from hiding a crash for refuteRoom seconds. Suspect
// messages have a lower incarnation limit than alive messages, so a member between the two limits
// cannot be suspected. Such an incarnation is lowered to just above the lower limit, where it still
// refutes every acceptable suspect message. Signed messages are not changed.
func (c *Core) keepSuspectable(now time.Time, a *wire.Alive) {
	if excess := refuteRoom - 1 - incarnationsLeft(now, a.Incarnation); excess > 0 && !c.credentialOf(a.Vsn).signed {
		a.Incarnation -= uint32(excess)
	}
}
