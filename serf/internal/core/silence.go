package core

import "time"

// A query can wait for hours in the socket of a frozen process. If that process gossiped the query
// when it resumes, processes that have started meanwhile would run it, and might for example switch
// back to an old key. Queries have no timestamp, so a query that is read just after a silence is
// assumed to be as old as the silence. This node still runs it, but does not gossip it if it has
// expired.
//
// A silence is over 10 s without a packet (WAN: 25 s), so a network outage is one too. A node that
// does not probe detects no silence.

// drainIntervals is how many GossipIntervals a node gets to read what has waited in its socket.
const drainIntervals = 5

// silence is the most recent long period in which this node read no packet.
type silence struct {
	length  time.Duration
	drained time.Time // packets read after this time have not waited in the socket
}

// EndSilence records that this node has read its first packet after a silence of that length.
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
