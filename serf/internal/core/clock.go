package core

import (
	"strconv"
	"time"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// clock is a Lamport clock. Its value is the time of this node's next message.
type clock uint64

// highestTime returns the highest Lamport time that is accepted. Without a limit, one forged
// message could push a clock to its maximum, and no later message would be newer. If the limit
// depended on the Lamport clock, a few messages could raise one node's clock until the others
// refuse its messages. So the limit follows the wall clock: all nodes share it, and it rises faster
// than any cluster's Lamport time.
//
// After a forged time at the limit, Stats.EventGaps is meaningless, and a member whose wall clock
// is behind refuses new events until it catches up.
func highestTime(now time.Time) uint64 { return 1<<48 + uint64(max(0, now.UnixMicro())) }

// witness advances clock k beyond the received time t. It returns false if t is above highestTime.
func (c *Core) witness(now time.Time, k *clock, t uint64) bool {
	if t < uint64(*k) {
		return true
	}
	if t > highestTime(now) {
		c.Drop(TimeTooHigh, "Lamport time "+strconv.FormatUint(t, 10))
		return false
	}
	*k = clock(t + 1)
	return true
}

// tick returns the time for a message of this node.
func (k *clock) tick() uint64 {
	*k++
	return uint64(*k) - 1
}

// skip moves k ahead by n, but not beyond the times that other members accept.
func (k *clock) skip(now time.Time, n clock) {
	*k = max(*k, min(*k+n, clock(highestTime(now))))
}

func (c *Core) Times() message.Times {
	return message.Times{Member: uint64(c.memberClock) - 1, Event: uint64(c.events.clock) - 1, Query: uint64(c.queries.clock) - 1}
}

// Restore sets the clocks after a restart. Events and queries up to these times are not delivered
// again.
func (c *Core) Restore(now time.Time, last message.Times) {
	c.witness(now, &c.memberClock, last.Member)
	if c.witness(now, &c.events.clock, last.Event) {
		c.events.ignoreBefore(last.Event + 1)
	}
	if c.witness(now, &c.queries.clock, last.Query) {
		c.queries.ignoreBefore(last.Query + 1)
	}
}
