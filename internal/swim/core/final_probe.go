package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Before this node declares a member dead, it pings the member once more: the final probe.
// It does so when a suspicion runs out, and when another member has declared the death.
// If the ping is not answered, a stream or a second ping follows. The ping carries the
// accusation, so that the member can refute in the ack. Gossip about the member does not
// wait for the final probe.
//
//	accused                                                   dead
//	├──────────────────── suspicion ─────────────────────────────┤
//	                                       ping ── stream ── end ┘
//
// The earliest final probes end together with the suspicion, so they take no extra time. Another
// member's verdict takes effect one ack timeout later, and not before earliestRemoteDead. It can do so
// sooner if the member's port refuses the stream. A starved node waits longer: see
// suspicionTimer.onTimer.
//
// A healthy member that a sick node has accused is spared if it answers. An answer to any probe since the
// suspicion began counts as much.
//
// All suspicions of a member run out together. So every node pings, but only a few open their
// streams at once. The final probes of the others last until their turn, and usually end with the
// verdict of those few: see streamWait. A dead member costs each node two pings, rarely a third. A
// starved node repeats the stream.

// finalProbe is a suspect's last chance to answer. It begins shortly before the suspicion timeout,
// or when another member declares the suspect dead. It sends a ping with the suspect or dead
// message and, without an ack, a TCP ping or further UDP pings. An answer ends it and restarts the
// suspicion timeout. Otherwise it ends with the suspicion: the member refutes or is declared dead.
//
// After a forged dead message, a member has three quarters of the minimum suspicion timeout to
// answer, and 10 s at most. A forged crash confirmation shortens that to ProbeTimeout, and a port
// that refuses TCP can shorten it further. A member that answers later is removed until it refutes.
// Forged dead messages make a node ping the member ten times a second at most.
type finalProbe struct {
	acksOnly
	livenessCheck
	streamAt time.Time // while the stream waits for this node's turn; otherwise zero
}

// finalProbeDialers is how many members, on average, open the stream of a final probe at once,
// besides the accusers.
const finalProbeDialers = 8

// streamWait returns how long the stream of a final probe of m waits for another node's verdict.
// That verdict replaces the stream only if the probes of several members have failed before it,
// because m may answer only over streams.
func (c *Core) streamWait(now time.Time, m *member) time.Duration {
	sp := detailsOf(m).suspicion
	mayHaveCrashed := len(sp.witnesses) > 0 // then a refusal ends the final probe sooner
	mayAnswer := len(sp.confirmers) < max(1, sp.k) || sp.spared > 0
	earlyDeadMsg := sp.declaredDead && now.Before(sp.earliestRemoteDead(&c.p))
	needsOwnProof := mayAnswer || earlyDeadMsg || c.keyed(m) // no liar may remove a member with a key that answers
	dialsAtOnce := mayHaveCrashed || needsOwnProof || sp.suspectedBy(c.p.Name)
	if dialsAtOnce || !c.p.PingsOverStream(&m.Record().Node) {
		return 0
	}
	return swim.Stagger(c.rng, c.table.Count(swim.Alive), finalProbeDialers, c.p.ProbeTimeout)
}

// MaxSpared is how often an answer can put off the end of one suspicion. A member that answers MaxSpared times
// without a refutation loses too many packets to stay a member.
const MaxSpared = 3

// allowsFinalProbe reports whether a final probe can still spare the suspect.
func (s *suspicion) allowsFinalProbe(p *swim.Params) bool {
	return p.Has(swim.MechVerify) && s.spared < MaxSpared
}

// finalProbeDue returns when the final probe of m must begin, so that it ends together with the
// suspicion. Without a final probe it returns the end.
func (c *Core) finalProbeDue(m *member) time.Time {
	sp := detailsOf(m).suspicion
	due := sp.deadline()
	if sp.allowsFinalProbe(&c.p) {
		due = due.Add(-c.finalProbeTimeout(m))
	}
	return swim.MaxTime(sp.start, due)
}

// suspectAnswered notes an answer of m, if m is suspect.
func (c *Core) suspectAnswered(now time.Time, m *member) {
	if sp := detailsOf(m).suspicion; sp != nil {
		sp.answered = now
		if sp.finalProbe != nil {
			sp.finalProbe.onAck(c, now, nil)
		}
	}
}

// spareIfAnswered puts off the end of m's suspicion if m has answered a probe since the
// suspicion began: m is alive and has a refutation to send.
func (c *Core) spareIfAnswered(now time.Time, m *member) bool {
	sp := detailsOf(m).suspicion
	if !sp.allowsFinalProbe(&c.p) || !sp.answered.After(sp.start) {
		return false
	}
	c.restartSuspicion(now, m, sp.answered)
	return true
}

// startFinalProbe begins the final probe of m, which must be suspect, unless one is in progress.
// It returns false if m is to be declared dead without a final probe.
func (c *Core) startFinalProbe(now time.Time, m *member) bool {
	sp := detailsOf(m).suspicion
	if final := sp.finalProbe; final != nil {
		if !final.streamAt.IsZero() { // the verdict has come for which the final probe has waited
			c.timers.Set(now, &sp.timer, final.began.Add(final.timeout))
		} else if final.stream == 0 && final.timer.Scheduled() { // a verdict has come, which may let the stream begin sooner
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

// streamAfter returns how long a final probe waits for an ack before it tries a stream.
func (l *finalProbe) streamAfter(c *Core) time.Duration {
	if detailsOf(l.member).suspicion.declaredDead && l.member.Record().AcceptsWires() && l.streamAt.IsZero() {
		return l.earlyStream(c)
	}
	return l.timeout / 2
}

// earliestRemoteDead returns the earliest time at which this node believes another member's verdict.
// That member may lie, or have intervals that are much too short. So the accused gets three
// quarters of this node's shortest suspicion; the last quarter allows for an accusation that arrived
// late. If there are signs of a crash, the accused gets only the time to answer.
func (s *suspicion) earliestRemoteDead(p *swim.Params) time.Time {
	wait := p.ProbeTimeout
	if len(s.witnesses) == 0 && !s.refused {
		wait = max(wait, min(s.timeToRefute(), maxRemoteDeadWait))
	}
	return s.start.Add(wait)
}

// timeToRefute returns three quarters of the shortest suspicion: see earliestRemoteDead.
func (s *suspicion) timeToRefute() time.Duration { return cmp.Or(s.capped, s.min) / 4 * 3 }

// maxRemoteDeadWait bounds that wait, because a node with very long intervals relies on the verdicts of others.
const maxRemoteDeadWait = 10 * time.Second

// onTimer tries a stream when the last ping is not answered in time. Halfway through the ack
// timeout it sends a second ping, if it has tried the stream earlier or cannot try one yet. If a
// verdict has to wait, one more ping follows just before the end.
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

// shortenFinalProbe ends the wait of another member's verdict sooner, because there is a new sign
// of a crash. A host may refuse streams and still take packets, so the member has at least one ack
// timeout after the accusation to refute.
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
	sp.extensionLeft = min(sp.extensionLeft, c.p.ProbeInterval) // enough to read a refutation that waits in the socket
}

// onAck ends a final probe because the member has answered a ping, and lets its
// suspicion begin again.
func (l *finalProbe) onAck(c *Core, now time.Time, _ *swim.Message) {
	l.end(c)
	c.endCrashCheck(l.member)
	c.ownerAnswered(now, l.member)
	c.restartSuspicion(now, l.member, now)
}

// restartSuspicion lets m's suspicion begin again at the time of m's answer. So m gets the whole
// timeout to refute.
func (c *Core) restartSuspicion(now time.Time, m *member, answered time.Time) {
	sp := detailsOf(m).suspicion
	c.trace(swim.TraceEvent{Kind: swim.TraceSpared, Node: m.Name()})
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceSpared})
	if incarnationsLeft(now, m.Incarnation()) >= refuteRoom { // otherwise m may be unable to refute yet
		sp.spared++
	}
	if sp.refused {
		sp.extensionLeft = maxExtensions * sp.min // see shortenFinalProbe
	}
	if sp.check != nil {
		sp.check.end(c)
	}
	sp.start = answered
	sp.refused = false
	sp.notAfter = time.Time{}
	c.setSuspicionTimer(now, m)
	// m was seen to crash or was declared dead, and now it answers again and again without a refutation.
	// So m is a new process that has not joined, or has joined another cluster. Its table tells which, but
	// regular push/pulls leave suspects out. The first answer does not count, because a node of another
	// cluster needs time to join its own. A member with a key gets the push/pull too, because a liar can
	// stop its packets and use up the signature checks for gossip. The record of m in the answer is always checked.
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
