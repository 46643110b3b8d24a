package swim

import "time"

// A node that receives nothing from any member is deaf. The others may be gone, or the
// fault may be its own: its process is blocked, or its network has failed. It cannot tell
// which, so for a while it decides nothing about single members. Then it believes that all
// are gone, and declares each one dead whose next probe fails.
//
//	last answer to a probe                                            the others are gone
//	├────────────── accuses nobody, declares nobody dead ──────────────┤
//	                           deafRounds rounds of probes
//
// Only an answer to a probe starts that time anew. A stray packet does not, or the last
// member of a cluster might never notice that it is alone.

const (
	// deafRounds is how many rounds of probes a deaf node waits before it believes that the
	// others are gone. A round has one ProbeInterval for each member.
	deafRounds = 6

	// deafMax is the longest such wait.
	deafMax = 10 * time.Minute
)

// hearing is what this node knows about its own reception.
type hearing struct {
	lastReceived time.Time // when the last message arrived, from any node
	lastAnswer   time.Time // when a member last answered a ping of this node; pauses not counted
	lastStream   time.Time // when it last did so over a stream
	deafSince    time.Time // start of the first probe that found this node deaf, or zero
	pace         pace      // how soon acks arrive
}

// deaf reports whether a probe has found this node deaf, and no message has arrived since.
func (h *hearing) deaf() bool { return !h.deafSince.IsZero() }

// streamsOnly reports whether the last message was an ack over a stream.
func (h *hearing) streamsOnly() bool {
	return !h.lastStream.IsZero() && h.lastStream.Equal(h.lastReceived)
}

// noteReception notes that a message has arrived. If this node was deaf, it gives the
// other members the lost time back.
func (c *Core) noteReception(now time.Time) {
	c.hearing.lastReceived = now
	if !c.hearing.deaf() {
		return
	}
	lost := now.Sub(c.hearing.deafSince)
	c.hearing.deafSince = time.Time{}
	c.giveBack(now, lost)
}

// noteStream notes that a member has answered a ping over a stream.
func (c *Core) noteStream(now time.Time) {
	c.hearing.lastStream, c.hearing.lastAnswer = now, now
	c.noteReception(now)
}

// deafTo handles the failure of p. It returns true if this node must not accuse the
// target, because it is deaf itself: helpers were asked, but since p began no node has
// sent anything, not even a nack. (Lifeguard, section IV-A, only makes the next probe
// longer.) A deaf node also refutes: see callOut.
func (c *Core) deafTo(now time.Time, p *probe) bool {
	h := &c.hearing
	if !c.p.has(mechDeafness) || len(p.helpers) == 0 || h.lastReceived.After(p.sent) {
		return false
	}
	if now.Sub(h.lastStream) <= c.shortestSuspicion() {
		return false // packets do not get through, but the others answer over streams
	}
	if !h.deaf() {
		h.deafSince = p.sent
		c.trace(TraceEvent{Kind: TraceDeaf})
	}
	c.callOut(now)
	return c.waitsToHear(now)
}

// waitsToHear reports whether this node is deaf and still waits. Meanwhile it must not accuse others or
// declare them dead.
func (c *Core) waitsToHear(now time.Time) bool {
	return c.hearing.deaf() && now.Sub(c.hearing.lastAnswer) <= c.deafFor()
}

// believesAllGone reports whether this node has received nothing for so long that it believes all others gone.
func (c *Core) believesAllGone(now time.Time) bool {
	return c.hearing.deaf() && !c.waitsToHear(now)
}

// probesInVain reports whether no probe has been answered for so long that more pings would not help, and
// this node does not believe yet that the others are gone. Meanwhile it probes a third as often. Other messages
// may still arrive, so the node need not be deaf.
func (c *Core) probesInVain(now time.Time) bool {
	if c.doubt.failed == 0 || !c.p.has(mechDeafness) {
		return false
	}
	silent := now.Sub(c.hearing.lastAnswer)
	return callOutFor*c.shortestSuspicion() < silent && silent <= c.deafFor()
}

// deafFor returns how long a deaf node waits, from the last answer on, before it believes
// that the others are gone. In a cluster that is too small for confirmations, that is as
// long as a suspicion.
func (c *Core) deafFor() time.Duration {
	k, shortest, _ := c.p.SuspicionTimes(c.table.len())
	if k == 0 {
		return shortest
	}
	return min(max(shortest, deafRounds*time.Duration(c.table.live())*c.p.ProbeInterval), deafMax)
}

// callOut refutes accusations that this node cannot hear. A deaf node does not learn that
// it is suspected, but its own packets may still arrive. So a short fault in one
// direction does not make it dead. All members pass each refutation on, so there are only two
// in the time of the shortest suspicion, and one at the end.
func (c *Core) callOut(now time.Time) {
	if !c.p.has(mechCallOut) || c.self == nil || c.leaving || now.Sub(c.announced) < c.p.ProbeInterval {
		return
	}
	shortest := c.shortestSuspicion()
	left := callOutFor*shortest - now.Sub(c.hearing.deafSince)
	if now.Sub(c.hearing.lastAnswer) > (callOutFor+1)*shortest {
		return // a stray packet has made the deafness begin anew
	}
	if left < 0 || left > c.p.ProbeInterval && now.Sub(c.announced) < shortest/2 {
		return
	}
	if !c.renew(0) {
		return
	}
	c.announce(now)
	if c.believesAllGone(now) { // so it no longer gossips
		for _, m := range c.choose(c.p.GossipNodes, func(m *member) bool { return m != c.self && !m.details().unheard }) {
			c.tellSelf(m)
		}
	}
}

// callOutFor is for how many shortest suspicion timeouts callOut goes on. A node that is
// deaf for longer is declared dead, like one that sends nothing.
const callOutFor = 2
