package loss

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// An indirect ping costs three or four packets, and all members check each report of packet loss.
// To limit that traffic, a check pings quickly only while it lacks evidence, and uses indirect
// pings only while they can change its result.
const (
	// Measuring a member's packet loss begins with directPings direct pings, which are enough for a
	// healthy member. After that most pings are indirect. One in directShare stays direct, because
	// only direct pings reveal late acks.
	directPings = 8
	directShare = 4

	// These apply while the measured member has sent no ack at all. After trustPings, indirect
	// pings have shown that this node reaches other members, so it pings directly again. After
	// silentPings it slows down to two pings per probe interval.
	trustPings  = directPings + enoughTrust*3/2
	silentPings = 96
)

// These constants stagger the checks that follow a report of packet loss. The report may be forged,
// so each node checks it itself, with about 14 pings and a TCP connection. Only firstCheckers nodes
// start at once, and confirmationRate more in each probe interval. A large cluster goes faster, so
// that all start within longestQueue intervals. Otherwise the faulty member would stay listed for
// minutes.
const (
	firstCheckers    = 8
	confirmationRate = 16
	longestQueue     = 10

	// A node that waits for its turn to check a loss report sends earlyPings pings in the last
	// earlyTime probe intervals. They spread the report, and show whether the member stays silent.
	earlyPings = 6
	earlyTime  = 2
)

const (
	// A packet-loss check sends at most pingsPerInterval pings per probe interval.
	pingsPerInterval = 32

	// A slow member is measured with at most pingsPerRoundTrip pings per round-trip time (its
	// slowest so far). Otherwise all maxPings would be sent before enough TCP pings have ended.
	pingsPerRoundTrip = 16

	// The check of a loss report slows down once enough pings are unanswered to confirm it, plus
	// more than sparePings. The spare ones allow for acks that may still come.
	sparePings = 3
)

// confirmationWait returns the random delay before this node checks a peer's report of packet loss.
func (d *Detector) confirmationWait() time.Duration {
	members := d.table.Live()
	rate := max(confirmationRate, members/longestQueue)
	return swim.Spread(d.rng, members, firstCheckers, d.interval()/time.Duration(rate))
}

// waits reports whether enough pings are unanswered that the check should slow down and wait.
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

// pingGap returns the time until the next ping of a check for packet loss.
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

// brokenLinkRest is for how many probe intervals this node measures no packet loss, after it has
// found that only its own link to a member is broken. Finding that costs about 60 packets.
const brokenLinkRest = 60

// rest returns how many probe intervals to wait before the next loss measurement, after c has found
// no fault in its member. The wait keeps the cost near one packet per interval. Otherwise a node
// with a broken link would measure it again and again.
func (c *check) rest(now time.Time) int {
	ackedDirectly := slices.ContainsFunc(c.pings, func(p ping) bool { return p.acked && p.via == "" })
	if !ackedDirectly && c.goodPath(now) != "" {
		return brokenLinkRest
	}
	return min(len(c.pings), longestCheck)
}
