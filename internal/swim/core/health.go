package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// This file acts on what package health decides.

// observeReception notes that a message has arrived. If this node was deaf, it gives the
// other members the lost time back.
func (c *Core) observeReception(now time.Time) {
	outOfTouch := c.checkContact(now)
	if lost, wasIsolated := c.health.Received(now); wasIsolated {
		c.endCrashChecks()
		c.extendDeadlines(now, lost)
	}
	if outOfTouch {
		c.checkContact(now) // this message may have ended that
	}
}

// checkIsolation handles the failure of p. It returns true if this node must not accuse the
// target, because it is deaf itself: helpers were asked, but since p began no node has
// sent anything, not even a nack. (Lifeguard, section IV-A, only makes the next probe
// longer.) A deaf node also refutes: see refutePreemptively.
func (c *Core) checkIsolation(now time.Time, p *probe) bool {
	if len(p.indirectPeers) == 0 {
		return false
	}
	isolated, begins := c.health.DetectIsolation(now, p.sent)
	if begins {
		c.trace(swim.TraceEvent{Kind: swim.TraceIsolated})
		c.refutePreemptively(now)
	}
	return isolated && c.health.WithinIsolationTimeout(now)
}

// refutePreemptively refutes accusations that this node cannot hear. A deaf node does not learn that
// it is suspected, but its own packets may still arrive. So a short fault in one
// direction does not make it dead. Each round of probes calls refutePreemptively, because failed probes end seconds apart.
func (c *Core) refutePreemptively(now time.Time) {
	if c.self == nil || c.leaving || !c.health.PreemptiveRefuteDue(now, c.own.announced) {
		return
	}
	if renewed := c.renew(0); !renewed {
		return
	}
	c.announce(now)
	if c.health.IsolationTimedOut(now) { // so it no longer gossips
		for _, m := range c.choose(c.p.GossipNodes, func(m *member) bool { return m != c.self && !detailsOf(m).unverified }) {
			c.sendOwnAlive(m)
		}
	}
}

// withhold decides whether this node accuses m, which has failed a probe. It returns true
// if this node is in doubt and must not accuse m.
func (c *Core) withhold(now time.Time, m *member) bool {
	doubtful, begins := c.health.UpdateDoubtful(now)
	if begins {
		c.trace(swim.TraceEvent{Kind: swim.TraceDoubtful})
	}
	if !doubtful {
		return false
	}
	// If m is accused already, this must not use up the next accusation.
	sp := detailsOf(m).suspicion
	suspectedAlready := sp != nil && sp.suspectedBy(c.p.Name)
	if suspectedAlready || c.health.AllowSuspicion(now) {
		return false
	}
	c.trace(swim.TraceEvent{Kind: swim.TraceWithheld, Node: m.Name()})
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceWithheld})
	return true
}

// suspicionEnded notes how the suspicion of m has ended, if there is one.
func (c *Core) suspicionEnded(now time.Time, m *member, died bool) {
	sp := detailsOf(m).suspicion
	if sp != nil && !died && len(sp.witnesses) == 0 { // with witnesses it is a restart
		c.recheckRoundTrip(now, m, sp)
		c.health.AnySuspicionRefuted(now)
	}
	switch {
	case sp == nil || sp.accuser != c.p.Name:
	case died:
		c.health.OwnSuspicionUpheld()
	case slices.Contains(sp.witnesses, c.p.Name):
		// This node saw the process end, so the refutation is probably that of a new one.
	case !sp.ownProbe:
		// The accusation may have been forged in the name of this node.
	default:
		c.health.OwnSuspicionRefuted(now, m)
	}
}

// Doubtful reports whether this node keeps accusations to itself.
func (c *Core) Doubtful(now time.Time) bool { return c.health.Doubtful(now) }

// checkPause notices that this process was not running when its earliest deadline came,
// and gives the other members that time back.
func (c *Core) checkPause(now time.Time) {
	due := c.timers.Next()
	late := now.Sub(due)
	if due.IsZero() || !c.health.IsPause(late) {
		return
	}
	c.trace(swim.TraceEvent{Kind: swim.TracePaused, D: late})
	if c.self != nil {
		c.recordEvidence(now, c.self, swim.Evidence{Kind: swim.EvidencePaused, D: late})
	}
	c.adjustHealth(1)
	c.health.Paused(late)
	c.restartCrashChecks(now)
	c.extendDeadlines(now, late)
	// The next round waits for the probe that has begun anew. Otherwise each round would add one to
	// the probes that a starved process begins again and again.
	if p := c.roundsProbe; p != nil && detailsOf(p.member).probe != nil {
		c.roundsProbe = detailsOf(p.member).probe
	}
	// In the time of one probe and one suspicion, the others may have declared this node
	// dead. A push/pull shows it, and lets this node refute. No repair would, because this node
	// counts as overloaded: see TestUpdatesArriveBesideMembersWithoutChecksums.
	if late > c.p.ProbeInterval+c.p.ShortestSuspicion(c.table.Len()) && c.rounds[roundPushPull].Scheduled() {
		c.pushPullAt(now, now)
	}
}

// catchUp ends the waits that an overload has made long, if it has just ended. A final probe with a
// long timeout begins anew, so that the member gets a ping and a stream from a node that can read
// the answer.
func (c *Core) catchUp(now time.Time) {
	recovered := c.health.TakeRecovery()
	if !recovered {
		return
	}
	if c.gossip.Len() > 0 {
		c.wakeGossip(now)
	}
	for _, m := range c.table.All() {
		sp := detailsOf(m).suspicion
		if sp == nil || sp.finalProbe == nil || sp.finalProbe.timeout <= max(c.p.ProbeInterval, c.p.ProbeTimeout) {
			continue
		}
		sp.finalProbe.end(c)
		if sp.declaredDead {
			c.startFinalProbe(now, m)
		} else {
			c.setSuspicionTimer(now, m)
		}
	}
}

// extendDeadlines makes up for the time lost, in which this node did not run or received nothing. That time must not
// count against other members. So probes in flight begin anew, and suspicions are put off, because refutations
// may still arrive.
func (c *Core) extendDeadlines(now time.Time, lost time.Duration) {
	c.loss.Distrust()
	for _, m := range c.table.All() {
		r := detailsOf(m)
		if r.probe != nil || r.suspicion != nil {
			c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidencePaused, D: lost})
		}
		if p := r.probe; p != nil && !c.health.ProbeRestartsExhausted() {
			p.rememberUnacked(c)
			p.end(c, now, 0)
			if !m.Gone() {
				c.startProbe(now, m)
			}
		}
		if f := r.leaveCheck; f != nil && f.extensions < maxExtensions {
			f.extensions++
			f.expires = now.Add(c.p.ProbeTimeout)
			c.timers.Set(now, &f.timer, f.expires)
		}
		switch sp := r.suspicion; {
		case sp == nil:
		case sp.finalProbe != nil:
			sp.finalProbe.streamAt = time.Time{} // or a verdict would take the time away again
			c.timers.Set(now, &sp.timer, sp.extend(now, sp.timer.At(), lost))
		default:
			// Confirmations can still shorten the suspicion, but not below the time that is given back.
			notBefore := now.Add(min(lost, sp.min))
			if end := sp.extend(now, sp.deadline(), lost); end.Before(notBefore) {
				notBefore = end
			}
			sp.notBefore = swim.MaxTime(sp.notBefore, notBefore)
			c.setSuspicionTimer(now, m)
		}
	}
}
