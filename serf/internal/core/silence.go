package core

import "time"

// A query can wait for hours in the socket of a frozen process. If that process passed the query on
// when it resumes, processes that have started meanwhile would run it, and might return to an old
// key. A query has no timestamp. So one that is read just after a silence counts as being as old as
// the silence. This node still runs it.
//
// A silence is over 10 s without a packet (WAN: 25 s), so a network outage counts too. A node that
// does not probe notices none.

// drainIntervals is how many GossipIntervals a node gets to read what has waited in its socket.
const drainIntervals = 5

// silence is the last time in which this node has read no packet.
type silence struct {
	length  time.Duration
	drained time.Time // from then on, packets are fresh
}

// EndSilence notes that this node reads its first packet after length.
func (c *Core) EndSilence(now time.Time, length time.Duration) {
	c.gossip.silence = silence{length, now.Add(drainIntervals * c.p.GossipInterval)}
}

// longestWait returns how long a message that is read now may have waited in the socket.
func (s *silence) longestWait(now time.Time) time.Duration {
	if now.Before(s.drained) {
		return s.length
	}
	return 0
}
