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

// A report reaches all members together, and each needs about 14 pings and a stream to confirm it. So firstCheckers
// have their turn at once, and confirmationRate in each further interval. No node's result can serve another, because it may be forged.
// So all turns come within longestQueue intervals, or a large cluster would list a lossy member for minutes.
const (
	firstCheckers    = 8
	confirmationRate = 16
	longestQueue     = 10

	// A node sends earlyPings in the earlyTime intervals before its turn. They pass the report on, and show that a silence lasts.
	earlyPings = 6
	earlyTime  = 2
)

const (
	// A check sends pingsPerInterval pings in an interval at most.
	pingsPerInterval = 32

	// A measurement sends pingsPerRoundTrip pings in the time of its slowest ack at most, because
	// several TCP pings to a slow member must fit into maxPings.
	pingsPerRoundTrip = 16

	// A confirmation slows down when its unanswered pings exceed what confirms the report by over
	// sparePings. The spare pings allow for acks that may still come.
	sparePings = 3
)

// confirmationWait returns how long a report waits for this node's turn.
func (d *Detector) confirmationWait() time.Duration {
	members := d.table.Live()
	rate := max(confirmationRate, members/longestQueue)
	return swim.Spread(d.rng, members, firstCheckers, d.interval()/time.Duration(rate))
}

// waits reports whether the check needs time rather than further pings.
func (c *check) waits(now time.Time) bool {
	if c.kind == measurement {
		return c.acks == 0 && len(c.pings) >= silentPings
	}
	unanswered := len(c.pings) - c.acks
	return unanswered-c.acks > confirmingLosses+sparePings && c.goodPath(now) == ""
}

func (c *check) nextIsIndirect(now time.Time) bool {
	n := len(c.pings)
	if n == directPings || c.waits(now) || c.goodPath(now) != "" {
		return true
	}
	if c.kind != measurement || n < directPings {
		return false
	}
	directIsDue := n%directShare == 0
	staysSilent := c.acks == 0 && n >= trustPings
	return !directIsDue && !staysSilent
}

// pingGap returns the time until the next ping of a measurement or a confirmation.
func (d *Detector) pingGap(now time.Time, c *check) time.Duration {
	shortest := d.interval() / pingsPerInterval
	switch {
	case now.Before(c.scheduledAt):
		return max(shortest, c.scheduledAt.Sub(c.since)/earlyPings+1)
	case c.waits(now):
		return d.interval() / 2
	case c.kind == confirmation:
		return shortest
	}
	return max(shortest, c.slowestAck/pingsPerRoundTrip)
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
