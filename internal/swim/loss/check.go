package loss

import (
	"slices"
	"time"
)

// check is a series of pings that tests one member for packet loss. Ping i has the sequence number
// first+i.
type check struct {
	kind        kind
	first       uint32
	since       time.Time     // when the member first failed to answer, or the check began
	wait        time.Duration // the ack timeout of each ping
	scheduledAt time.Time     // before this time, a confirmation pings slowly and only by UDP
	pings       []ping
	acks        int

	slowestAck time.Duration
	reportSent bool // this node has forwarded the loss report that it is checking

	// void is true if the check cannot prove packet loss: the member is slow, its process has
	// ended, or it cannot be pinged over TCP.
	void bool

	dialing                        bool // a TCP ping is under way
	dialTooShort                   bool // the TCP ping's deadline allows less than two round trips
	streamsFailed, streamsAnswered int
}

type kind uint8

const (
	measurement kind = iota
	confirmation
	recovery
	streamRecovery // a recovery check over TCP, for a member that still loses UDP packets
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
	notLossy // also if the check is inconclusive
)

const (
	// maxPings limits the pings of one check for packet loss. Checks for recovery have their own
	// limit.
	maxPings = 256

	// workingStreams is how many more TCP pings must succeed than fail to show that only UDP is
	// lossy.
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

// sentBy returns the pings that were sent at or before t.
func (c *check) sentBy(t time.Time) []ping {
	if i := slices.IndexFunc(c.pings, func(p ping) bool { return p.sent.After(t) }); i >= 0 {
		return c.pings[:i]
	}
	return c.pings
}

// settled returns the pings whose ack timeout has passed.
func (c *check) settled(now time.Time) []ping { return c.sentBy(now.Add(-c.wait)) }

// overdue returns the pings that a healthy member has usually answered by now.
func (c *check) overdue(now time.Time) []ping { return c.sentBy(now.Add(-c.wait / 4)) }

// goodPath returns a peer whose indirect pings to the checked member have all been acked, or "".
// The check keeps using that peer, so that it does not mistake a few broken links for random packet
// loss.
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

// provesWell reports whether the acks so far show that the member is healthy. Each ack adds weight
// to a score, and each ping without one subtracts 1. The member is healthy once the score reaches
// wellScore, or after wellRun acks in a row, which show that an outage is over.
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

// streamsWork reports whether the member loses only UDP packets, so that TCP requests still
// succeed.
func (c *check) streamsWork() bool { return c.streamsAnswered >= workingStreams+c.streamsFailed }

// percent returns the percentage of lost pings among those whose outcome is known.
func (c *check) percent(now time.Time) int {
	known := slices.DeleteFunc(slices.Clone(c.settled(now)), ping.unknown)
	return 100 - 100*countAcks(known)/len(known)
}

// unknown reports whether p is an indirect ping without an ack or nack. It says nothing about its
// target, because the fault may lie between this node and the peer that was asked.
func (p ping) unknown() bool { return p.via != "" && !p.acked && !p.nacked }
