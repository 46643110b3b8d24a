package loss

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// An indirect ping costs three packets or four, and all members confirm a report. So a check sends quickly only while
// it lacks evidence, and asks other members only while that can change its result.
const (
	// A measurement begins with directPings, which are enough for a member that is well. Then one ping in
	// directShare is direct, because only those show late acks.
	directPings = 8
	directShare = 4

	// Without any ack, a measurement pings directly after trustPings, which can show that this node reaches
	// the others. After silentPings it only waits.
	trustPings  = directPings + enoughTrust*3/2
	silentPings = 96
)

// waits reports whether the check needs time rather than further pings.
func (c *check) waits(now time.Time) bool {
	if c.kind == measurement {
		return c.acks == 0 && len(c.pings) >= silentPings
	}
	return len(c.pings)-2*c.acks > confirmingLosses+3 && c.goodPath(now) == "" // some acks may still come
}

func (c *check) nextIsIndirect(now time.Time) bool {
	n := len(c.pings)
	if n == directPings || c.waits(now) || c.goodPath(now) != "" {
		return true
	}
	return c.kind == measurement && n >= directPings && n%directShare != 0 && (c.acks > 0 || n < trustPings)
}

// pingPause returns the time until the next ping of a measurement or a confirmation.
func (d *Detector) pingPause(now time.Time, c *check) time.Duration {
	switch {
	case c.waits(now):
		return d.interval() / 2
	case c.kind == confirmation: // all members confirm at once, and must not cause loss themselves
		return d.interval() / 32 * time.Duration(min(max(1, d.table.Live()/swim.ManyMembers), 8))
	}
	return max(d.interval()/32, c.slowestAck/16) // several TCP pings to a slow member must fit into maxPings
}

// brokenLinkRest is about the number of packets that it takes to find that only this node's link to a member is broken.
const brokenLinkRest = 60

// rest returns for how many intervals no measurement follows one that was in vain. That keeps their cost near one packet
// an interval. A broken link would otherwise be measured again and again, and other nodes are better placed to measure.
func (c *check) rest(now time.Time) int {
	ackedDirectly := slices.ContainsFunc(c.pings, func(p ping) bool { return p.acked && p.via == "" })
	if !ackedDirectly && c.goodPath(now) != "" {
		return brokenLinkRest
	}
	return min(len(c.pings), longestCheck)
}
