package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Before this node declares a member dead, it pings the member once more: the final probe. This
// keeps a healthy member listed when a faulty node has suspected it or its refutation was lost.
//
// The final probe runs when a suspicion is about to expire, and when another member's dead message
// arrives. The ping carries the suspect or dead message, so that the member can refute in its ack.
// Without an ack, a TCP ping or a second UDP ping follows. Gossip about the member does not wait
// for the final probe.
//
//	suspected                                                 dead
//	├──────────────────── suspicion ─────────────────────────────┤
//	                                     ping ── TCP ping ── end ┘
//
// A member that answers is "spared": its suspicion timeout starts again. An answer to any other
// probe during the suspicion has the same effect.
//
// At the nodes that send the TCP ping without delay (see below), the final probe ends together with
// the suspicion, so it adds no delay. Another member's dead message takes effect one ack timeout
// after it arrives, and not before earliestRemoteDead. It can take effect sooner if the member's
// port refuses the TCP ping. A CPU-starved node waits longer.
//
// The suspicions of one member expire at all nodes together. Every node sends the UDP ping, but
// only a few send the TCP ping at once. The others wait for a random time (streamWait), and usually
// receive the dead message from those few in the meantime. So a dead member costs each node two
// pings, rarely three. A CPU-starved node repeats the TCP ping.

// finalProbe is a running final probe of a suspect. An answer ends it and restarts the suspicion
// timeout. Otherwise it ends when the member refutes or is declared dead.
//
// It also limits the harm of a forged dead message. The member has three quarters of the minimum
// suspicion timeout to answer, and 10 s at most. A forged message from a witness shortens that to
// ProbeTimeout, and a port that refuses TCP can shorten it further. A member that answers later is
// removed until it refutes. Forged dead messages make a node ping the member ten times a second at
// most.
type finalProbe struct {
	acksOnly
	livenessCheck
	streamAt time.Time // when to send a delayed TCP ping; zero if none is delayed
}

// finalProbeDialers is how many members, on average, try TCP without delay before they declare a
// suspect dead. The members whose own probes failed do so in addition.
const finalProbeDialers = 8

// streamWait returns how long to delay the last TCP ping to the suspect m. Another node's dead
// message may arrive meanwhile and make the ping unnecessary. There is no delay until the probes of
// several members have failed, because m may be reachable only over TCP.
func (c *Core) streamWait(now time.Time, m *member) time.Duration {
	sp := detailsOf(m).suspicion
	mayHaveCrashed := len(sp.witnesses) > 0 // a refused connection would confirm that sooner
	mayAnswer := len(sp.confirmers) < max(1, sp.k) || sp.spared > 0
	earlyDeadMsg := sp.declaredDead && now.Before(sp.earliestRemoteDead(&c.p))
	// Ping m without waiting for another node's dead message if m may well be alive. Also do so if
	// m has an identity key, so that a malicious member cannot remove m.
	needsOwnProof := mayAnswer || earlyDeadMsg || c.keyed(m)
	dialsAtOnce := mayHaveCrashed || needsOwnProof || sp.suspectedBy(c.p.Name)
	if dialsAtOnce || !c.p.PingsOverStream(&m.Record().Node) {
		return 0
	}
	return swim.Stagger(c.rng, c.table.Count(swim.Alive), finalProbeDialers, c.p.ProbeTimeout)
}

// MaxSpared is how often an ack can restart the timeout of one suspicion. A member that answers
// this often, but whose refutation never arrives, loses too many packets to stay a member.
const MaxSpared = 3

// allowsFinalProbe reports whether the suspect still gets a final probe.
func (s *suspicion) allowsFinalProbe(p *swim.Params) bool {
	return p.Has(swim.MechFinalProbe) && s.spared < MaxSpared
}

// finalProbeDue returns when to start the final probe of the suspect m, so that the probe times out
// together with the suspicion. If m gets no final probe, it returns the end of the suspicion.
func (c *Core) finalProbeDue(m *member) time.Time {
	sp := detailsOf(m).suspicion
	due := sp.deadline()
	if sp.allowsFinalProbe(&c.p) {
		due = due.Add(-c.finalProbeTimeout(m))
	}
	return swim.MaxTime(sp.start, due)
}

// suspectAnswered records an ack from m if m is suspect. The ack also counts as the answer to a
// pending final probe.
func (c *Core) suspectAnswered(now time.Time, m *member) {
	if sp := detailsOf(m).suspicion; sp != nil {
		sp.answered = now
		if sp.finalProbe != nil {
			sp.finalProbe.onAck(c, now, nil)
		}
	}
}

// spareIfAnswered restarts m's suspicion timeout if m has answered a probe since the timeout began,
// because m is alive and its refutation should follow. It reports whether it did.
func (c *Core) spareIfAnswered(now time.Time, m *member) bool {
	sp := detailsOf(m).suspicion
	if !sp.allowsFinalProbe(&c.p) || !sp.answered.After(sp.start) {
		return false
	}
	c.restartSuspicion(now, m, sp.answered)
	return true
}

// startFinalProbe starts the final probe of the suspect m, unless that is already in progress. It
// returns false if m is to be declared dead without this ping.
func (c *Core) startFinalProbe(now time.Time, m *member) bool {
	sp := detailsOf(m).suspicion
	if final := sp.finalProbe; final != nil {
		if !final.streamAt.IsZero() { // a dead message came, so stop waiting for one
			c.timers.Set(now, &sp.timer, final.began.Add(final.timeout))
		} else if final.stream == 0 && final.timer.Scheduled() {
			// A dead message has arrived, so the TCP ping may be due sooner.
			c.timers.Set(now, &final.timer, final.began.Add(final.streamAfter(c)))
		}
		return true
	}
	if !sp.allowsFinalProbe(&c.p) {
		return false
	}
	final := new(finalProbe)
	sp.finalProbe = final
	final.start(c, now, m, final, sp.declaredDead && len(sp.witnesses) > 0)
	end := now.Add(final.timeout)
	wait := c.streamWait(now, m)
	if wait > 0 {
		final.streamAt = now.Add(final.timeout/2 + wait)
	}
	if sp.declaredDead {
		editHistory(m).finalProbeAt = now
		end = swim.MaxTime(end, sp.earliestRemoteDead(&c.p))
	} else {
		end = end.Add(wait)
	}
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceLastLook, D: end.Sub(now)})
	c.timers.Set(now, &sp.timer, end)
	c.timers.Set(now, &final.timer, now.Add(final.streamAfter(c)))
	return true
}

// streamAfter returns how long to wait for the suspect's UDP ack before trying TCP.
func (l *finalProbe) streamAfter(c *Core) time.Duration {
	if detailsOf(l.member).suspicion.declaredDead && l.member.Record().AcceptsWires() && l.streamAt.IsZero() {
		return l.earlyStream(c)
	}
	return l.timeout / 2
}

// earliestRemoteDead returns the earliest time at which this node accepts another member's dead
// message about the suspect. The sender may be malicious, or have far too short timeouts. So the
// suspect gets three quarters of this node's minimum suspicion timeout to refute. (Not all of it,
// because this node may have heard of the suspicion late.) After a witness's message or a refused
// connection, the suspect gets only ProbeTimeout.
func (s *suspicion) earliestRemoteDead(p *swim.Params) time.Time {
	wait := p.ProbeTimeout
	if len(s.witnesses) == 0 && !s.refused {
		wait = max(wait, min(s.timeToRefute(), maxRemoteDeadWait))
	}
	return s.start.Add(wait)
}

// timeToRefute returns three quarters of the shortest timeout that this suspicion can have.
func (s *suspicion) timeToRefute() time.Duration { return cmp.Or(s.capped, s.min) / 4 * 3 }

// maxRemoteDeadWait is the longest that this node waits before it accepts another member's dead
// message. A node with very long intervals relies on those messages to detect failures.
const maxRemoteDeadWait = 10 * time.Second

// onTimer pings the suspect again, because no ack has come. It uses TCP once, and otherwise UDP. If
// the TCP ping is not due halfway through the ack timeout, a UDP ping goes out then. In a long
// wait, one more ping follows a ProbeTimeout before the end.
func (l *finalProbe) onTimer(c *Core, now time.Time) {
	m := l.member
	if now.Before(l.streamAt) {
		c.pingSuspect(m, l.seq)
		c.timers.Set(now, &l.timer, l.streamAt)
		return
	}
	l.streamAt = time.Time{}
	end := detailsOf(m).suspicion.timer.At()
	if l.stream != 0 || !c.p.PingsOverStream(&m.Record().Node) {
		c.pingSuspect(m, l.seq)
	} else {
		l.pingOverStream(c, now, now.Add(min(end.Sub(now), c.p.ProbeTimeout)), l)
		if halfway := l.began.Add(l.timeout / 2); now.Before(halfway) {
			c.timers.Set(now, &l.timer, halfway)
			return
		}
	}
	if last := end.Add(-c.p.ProbeTimeout); last.After(now) {
		c.timers.Set(now, &l.timer, last)
	}
}

// shortenFinalProbe makes another member's dead message take effect sooner, because there is new
// evidence of a crash. The suspect keeps at least one ack timeout from the start of the suspicion
// to refute, because a host may refuse TCP and still accept UDP.
func (c *Core) shortenFinalProbe(now time.Time, sp *suspicion) {
	l := sp.finalProbe
	if l == nil || !sp.declaredDead {
		return
	}
	if !sp.refused || !l.member.Record().AcceptsWires() {
		c.timers.Set(now, &sp.timer, swim.MaxTime(l.began.Add(l.timeout), sp.earliestRemoteDead(&c.p)))
		return
	}
	c.timers.Set(now, &sp.timer, sp.start.Add(l.timeout))
	// Limit how far a pause of this node can extend the suspicion. One interval is enough to read a
	// refutation that waits in the socket.
	sp.extensionLeft = min(sp.extensionLeft, c.p.ProbeInterval)
}

// onAck restarts the suspicion timeout, because the suspect has answered its final probe.
func (l *finalProbe) onAck(c *Core, now time.Time, _ *swim.Message) {
	l.end(c)
	c.endCrashCheck(l.member)
	c.ownerAnswered(now, l.member)
	c.restartSuspicion(now, l.member, now)
}

// restartSuspicion restarts m's suspicion timeout from the time of m's answer, so that m gets the
// whole timeout to refute.
func (c *Core) restartSuspicion(now time.Time, m *member, answered time.Time) {
	sp := detailsOf(m).suspicion
	c.trace(swim.TraceEvent{Kind: swim.TraceSpared, Node: m.Name()})
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceSpared})
	// Only MaxSpared restarts are allowed. Do not count this one if m may be unable to refute yet,
	// because its incarnation is near the highest that nodes accept.
	if incarnationsLeft(now, m.Incarnation()) >= refuteRoom {
		sp.spared++
	}
	if sp.refused {
		sp.extensionLeft = maxExtensions * sp.min // undo the limit of shortenFinalProbe
	}
	if sp.check != nil {
		sp.check.end(c)
	}
	sp.start = answered
	sp.refused = false
	sp.notAfter = time.Time{}
	c.setSuspicionTimer(now, m)
	// Start a push/pull with m if it keeps answering without refuting; regular push/pulls skip
	// suspects. If m had crashed or was declared dead, the answers come from a new process. Its
	// member list shows whether it has not joined yet or has joined another cluster. Wait for the
	// second answer, to give it time to join.
	//
	// Do the same if m has an identity key. A malicious member can block m's packets and exhaust
	// the rate limit for checking signatures in gossip. In a push/pull, m's own signature is always
	// checked.
	mayBeNewProcess := sp.declaredDead || slices.Contains(sp.witnesses, c.p.Name)
	if sp.spared > 1 && (mayBeNewProcess || c.keyed(m)) {
		c.syncWithSuspect(now, m, false)
	}
}

func (l *finalProbe) end(c *Core) {
	c.end(&l.ping, l)
	detailsOf(l.member).suspicion.finalProbe = nil
}

func (l *finalProbe) onDialed(c *Core, now time.Time, result dialResult) {
	switch result {
	case dialOK:
		l.onAck(c, now, nil)
	case dialRefused:
		sp := detailsOf(l.member).suspicion
		sp.refused = true
		c.shortenFinalProbe(now, sp)
	}
}

func (l *finalProbe) count(w *waits, _ uint32) {
	w.finalProbes++
	if l.timer.Scheduled() {
		w.finalProbeTimers++
	}
}
