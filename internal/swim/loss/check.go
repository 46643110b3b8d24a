package loss

import (
	"slices"
	"time"
)

// check is a series of pings to one member. Ping i has the sequence number first+i.
type check struct {
	kind        kind
	first       uint32
	since       time.Time     // when the member first failed to answer, or the check began
	wait        time.Duration // for each ack
	scheduledAt time.Time     // before it, a confirmation pings slowly, and opens no stream
	pings       []ping
	acks        int

	slowestAck time.Duration
	reportSent bool // this node has passed the report on

	// void says that the member is slow or has no process, which is not loss, or that it cannot be pinged over a stream.
	void bool

	dialing                        bool // a ping over a stream is under way
	dialTooShort                   bool // its deadline allows less than two round trips
	streamsFailed, streamsAnswered int
}

type kind uint8

const (
	measurement kind = iota
	confirmation
	recovery
	streamRecovery // for a member whose packets are still lost while its streams work
)

type ping struct {
	sent    time.Time
	via     string // the member that was asked to ping, or empty
	acked   bool
	nacked  bool
	refuted bool // the member has refuted after this ping, so its process was running
}

type checkResult uint8

const (
	undecided checkResult = iota
	lossy
	notLossy // or the check cannot tell
)

const (
	// maxPings bounds a measurement or a confirmation.
	maxPings = 256

	// workingStreams is how many more pings over streams must succeed than fail: see streamsWork.
	workingStreams = 5
)

func (c *check) recovers() bool { return c.kind == recovery || c.kind == streamRecovery }

// ping returns the ping with that sequence number, or nil.
func (c *check) ping(seq uint32) *ping {
	if i := seq - c.first; i < uint32(len(c.pings)) {
		return &c.pings[i]
	}
	return nil
}

// nextSeq returns the sequence number of the next ping.
func (c *check) nextSeq() uint32 { return c.first + uint32(len(c.pings)) }

// sentBy returns the pings that were sent by that time.
func (c *check) sentBy(t time.Time) []ping {
	if i := slices.IndexFunc(c.pings, func(p ping) bool { return p.sent.After(t) }); i >= 0 {
		return c.pings[:i]
	}
	return c.pings
}

// settled returns the pings whose acks are no longer expected.
func (c *check) settled(now time.Time) []ping { return c.sentBy(now.Add(-c.wait)) }

// overdue returns the pings that a healthy member has usually answered by now.
func (c *check) overdue(now time.Time) []ping { return c.sentBy(now.Add(-c.wait / 4)) }

// goodPath returns a member through which pings were answered and none was lost, or "". A check keeps to that
// path, so that it does not take a member with some broken links for one that loses packets at random.
func (c *check) goodPath(now time.Time) string {
	overdue := c.overdue(now)
	hasLostPing := func(via string) bool {
		return slices.ContainsFunc(overdue, func(p ping) bool { return p.via == via && !p.acked })
	}
	for _, p := range c.pings {
		if p.acked && p.via != "" && !hasLostPing(p.via) {
			return p.via
		}
	}
	return ""
}

func countAcks(pings []ping) (acks int) {
	for _, p := range pings {
		if p.acked {
			acks++
		}
	}
	return acks
}

// provesWell reports whether the acks so far end the check. Each ack scores weight points, and each earlier ping
// without one costs a point. A run of acks ends the check too, because it shows that an outage is over.
func (c *check) provesWell(weight, wellScore, wellRun int) bool {
	score, run := 0, 0
	for _, p := range c.pings {
		if p.acked {
			score += weight
			run++
		} else {
			score--
			run = 0
		}
		if score >= wellScore || run >= wellRun {
			return true
		}
	}
	return false
}

// streamsWork reports whether the member loses only UDP packets. Requests to it succeed then.
func (c *check) streamsWork() bool { return c.streamsAnswered >= workingStreams+c.streamsFailed }

// percent returns the share of the settled pings that are known to be lost.
func (c *check) percent(now time.Time) int {
	known := slices.DeleteFunc(slices.Clone(c.settled(now)), ping.unknown)
	return 100 - 100*countAcks(known)/len(known)
}

// unknown reports whether the fault may lie between this node and the member that was asked to ping.
func (p ping) unknown() bool { return p.via != "" && !p.acked && !p.nacked }
