package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/damping"
)

// Some members are hidden from users: events and Members leave them out. The protocol treats a
// hidden member like any other: it is probed and gets gossip. There are three reasons to hide a
// member:
//
//	held         the member has failed several times within minutes. After its return it is
//	             hidden until it has stayed up for some time (package damping).
//	lossy        the member loses most of its packets (package loss).
//	new          Config.ConfirmNewcomers is set, and the member has not answered a ping
//	             of this node yet.

// forgive forgets the named member's past failures and packet loss, because a member that leaves on
// purpose is not faulty.
func (c *Core) forgive(name string) {
	c.endHold(name)
	c.damping.Forgive(name)
	c.loss.Forget(name)
}

func (c *Core) endHold(name string) {
	if f := c.damping.Of(name); f != nil {
		c.timers.Remove(&f.Timer)
	}
}

// countDeath records a member's death, so that a member that keeps failing can be hidden from
// users.
func (c *Core) countDeath(now time.Time, name string, crashed bool) {
	c.endHold(name) // a dead member must not be reported as joined when its timer fires
	// Do not count the death if packet loss already hides the member from users. They have not seen
	// it fail, and a penalty would keep it hidden after the loss has ended.
	if c.loss.Hides(name).Percent == 0 {
		c.damping.Died(now, name, crashed, c.health.Isolated())
	}
}

// hideIfNeeded decides whether to keep a joining or returning member out of users' events and
// lists. It hides a member that keeps failing, loses packets, or must answer a ping first. Call it
// before telling users about m.
func (c *Core) hideIfNeeded(now time.Time, m *member) {
	if m == c.self {
		return
	}
	if f := c.damping.Of(m.Name()); f != nil {
		if hold := c.damping.Returned(now, f, m.Incarnation()); hold > 0 {
			editDetails(m, func(r details) details { r.hidden = true; return r })
			f.Timer.Value = holdTimer{f}
			c.timers.Set(now, &f.Timer, now.Add(hold))
			c.trace(swim.TraceEvent{Kind: swim.TraceHeld, Node: m.Name(), D: hold})
			c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceHeld, D: hold})
			return
		}
	}
	// Require an answer only if probes are on. Otherwise one lost ping would hide m from users for
	// ever.
	mustAnswerFirst := c.p.ConfirmNewcomers && c.p.ProbeInterval > 0
	if c.isLossy(m) || mustAnswerFirst {
		editDetails(m, func(r details) details { r.hidden = true; return r })
	}
}

// holdTimer ends the time for which a member that keeps failing is hidden from users.
type holdTimer struct{ flap *damping.Flap[timerHandler] }

// onTimer tells users about a member that was hidden because it kept failing. If the member is
// suspect now, it stays hidden for another period.
func (t holdTimer) onTimer(c *Core, now time.Time) {
	f := t.flap
	m := c.table.Named(f.Name)
	if m == nil || !detailsOf(m).hidden || c.isLossy(m) {
		return
	}
	if m.State() != swim.Alive && c.p.FlapHold > 0 {
		c.timers.Set(now, &f.Timer, now.Add(c.damping.HoldAgain(now, f)))
		return
	}
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceShown})
	c.show(m)
}

// awaitsAnswer reports whether m is hidden from users only because it has not answered a ping yet.
func (c *Core) awaitsAnswer(m *member) bool {
	if !detailsOf(m).hidden || m.Gone() {
		return false
	}
	heldDown := !c.damping.HeldUntil(m.Name()).IsZero()
	return !heldDown && !c.isLossy(m)
}

// probeNewMember probes m at once if users must not see m until it has answered. The regular probe
// could be minutes away in a large cluster.
func (c *Core) probeNewMember(now time.Time, m *member) {
	if c.awaitsAnswer(m) && detailsOf(m).probe == nil {
		c.startProbe(now, m)
	}
}

// show sends users the join event that was withheld for m.
func (c *Core) show(m *member) {
	editDetails(m, func(r details) details { r.hidden = false; return r })
	c.notify(swim.NoticeJoin, m, nil)
}

// notifyLeave queues the leave event for m. was and gone are m's data before and after the change.
// Users get no event if they were never told that m had joined.
func (c *Core) notifyLeave(now time.Time, m *member, gone, was *swim.Record) {
	c.fx.Records = append(c.fx.Records, m.Record())
	if detailsOf(m).hidden {
		return
	}
	why := c.explanation(now, m)
	why.State, why.Since = gone.State, now
	c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: swim.NoticeLeave, Node: gone, Was: was, Why: &why})
}

// asDead returns a copy of r in the state dead. It is for leave events about a member that still
// runs, but has moved or is being hidden from users.
func asDead(r *swim.Record) *swim.Record {
	dead := r.Copy()
	dead.State = swim.Dead
	return dead
}

// recordEvidence adds an event to the history of m that Explain shows.
func (c *Core) recordEvidence(now time.Time, m *member, e swim.Evidence) {
	e.At = now
	h := editHistory(m)
	if len(h.evidence) == 0 {
		if len(c.explained) == maxExplained {
			editHistory(c.explained[0]).evidence = nil
			c.explained = slices.Delete(c.explained, 0, 1)
		}
		c.explained = append(c.explained, m)
	}
	if len(h.evidence) == maxEvidence {
		copy(h.evidence, h.evidence[1:])
		h.evidence = h.evidence[:maxEvidence-1]
	}
	h.evidence = append(h.evidence, e)
}

const (
	// maxEvidence is how many events are kept about one member. The oldest is dropped first,
	// because the last minutes explain a death.
	maxEvidence = 32

	// maxExplained limits the number of members for which Explain keeps events. At the limit, the
	// member that has been tracked longest loses its events. At 72 bytes each, all events take at
	// most 9.4 MB, plus names.
	maxExplained = 4096
)

// Explain returns why the named member is in its state, or false if it is not in the member list.
func (c *Core) Explain(now time.Time, name string) (swim.Explanation, bool) {
	m := c.table.Named(name)
	if m == nil {
		return swim.Explanation{}, false
	}
	why := c.explanation(now, m)
	for _, e := range why.Evidence {
		// If another member declared this node dead, report it as alive only since then, as the
		// others see it.
		if m == c.self && !c.leaving && e.Kind == swim.EvidenceDeclared {
			why.Since = e.At
		}
	}
	why.HeldUntil = c.damping.HeldUntil(name)
	why.Penalty = c.damping.Penalty(now, name)
	return why, true
}

// explanation returns the result of Explain, without HeldUntil and Penalty.
func (c *Core) explanation(now time.Time, m *member) swim.Explanation {
	report := c.loss.Hides(m.Name())
	return swim.Explanation{
		LossPercent: report.Percent, LossMeasuredBy: report.By,
		Node: m.Name(), State: m.State(), Since: now.Add(-c.table.StateAge(now, m)),
		RTT: m.RTT.Average(), Evidence: append([]swim.Evidence(nil), historyOf(m).evidence...),
	}
}
