package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/damping"
)

// Some members are hidden from users: events and the list of members leave them out. The
// protocol treats a hidden member like any other: it is probed and gets gossip. There are
// three reasons to hide a member:
//
//	held         the member failed several times within minutes. After its return it is
//	             hidden until it has stayed for some time: see package damping.
//	lossy        the member loses most of its packets: see package loss.
//	newcomer     Config.ConfirmNewcomers is set, and the member has not answered a ping
//	             of this node yet.

// forgive drops the penalty of a name. A member that leaves in good order does not flap.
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

// countDeath raises the penalty of a member that has just died.
func (c *Core) countDeath(now time.Time, name string, crashed bool) {
	c.endHold(name) // a dead member is not shown
	// Users have seen no flap of a lossy member, and a hold would outlast its repair.
	if c.loss.Hides(name).Percent == 0 {
		c.damping.Died(now, name, crashed, c.health.Isolated())
	}
}

// hideIfUnproven hides a member that has just joined or returned, if there is a reason to.
// The caller has not told users about m yet.
func (c *Core) hideIfUnproven(now time.Time, m *member) {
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
	mustAnswerFirst := c.p.ConfirmNewcomers && c.p.ProbeInterval > 0 // without probes, one lost ping would hide m for ever
	if c.isLossy(m) || mustAnswerFirst {
		editDetails(m, func(r details) details { r.hidden = true; return r })
	}
}

// holdTimer handles the timer of a member that is hidden because it flaps.
type holdTimer struct{ flap *damping.Flap[timerHandler] }

// onTimer shows a member at the end of its hold. If the member is suspect at that
// moment, it is held for as long again.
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

// awaitsAnswer reports whether users will see m as soon as m answers a ping of this node.
func (c *Core) awaitsAnswer(m *member) bool {
	if !detailsOf(m).hidden || m.Gone() {
		return false
	}
	heldDown := !c.damping.HeldUntil(m.Name()).IsZero()
	return !heldDown && !c.isLossy(m)
}

// probeNewMember probes m if m is hidden until it answers. Otherwise m would wait for its
// turn in the round of probes, which takes minutes in a large cluster.
func (c *Core) probeNewMember(now time.Time, m *member) {
	if c.awaitsAnswer(m) && detailsOf(m).probe == nil {
		c.startProbe(now, m)
	}
}

// show tells users about a member that was hidden.
func (c *Core) show(m *member) {
	editDetails(m, func(r details) details { r.hidden = false; return r })
	c.notify(swim.NoticeJoin, m, nil)
}

// notifyLeave tells users that gone replaces was, unless m is hidden: then they were never told that m had joined.
func (c *Core) notifyLeave(now time.Time, m *member, gone, was *swim.Record) {
	c.fx.Records = append(c.fx.Records, m.Record())
	if detailsOf(m).hidden {
		return
	}
	why := c.explanation(now, m)
	why.State, why.Since = gone.State, now
	c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: swim.NoticeLeave, Node: gone, Was: was, Why: &why})
}

// asDead returns the record for the leave event of a member that stays in the table.
func asDead(r *swim.Record) *swim.Record {
	dead := r.Copy()
	dead.State = swim.Dead
	return dead
}

// recordEvidence adds a piece of evidence about m.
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
	// maxEvidence is how many pieces are kept about one member. The oldest goes first,
	// because the last minutes explain a verdict.
	maxEvidence = 32

	// maxExplained is how many members may have evidence. Beyond that, the member whose
	// first piece is the oldest loses its evidence.
	// A piece takes 72 bytes, so all evidence takes 9.4 MB at most, plus the names in it.
	maxExplained = 4096
)

// Explain returns what is known about a member, or false if it is not in the table.
func (c *Core) Explain(now time.Time, name string) (swim.Explanation, bool) {
	m := c.table.Named(name)
	if m == nil {
		return swim.Explanation{}, false
	}
	why := c.explanation(now, m)
	for _, e := range why.Evidence {
		if m == c.self && !c.leaving && e.Kind == swim.EvidenceDeclared { // for the others it has been alive only since then
			why.Since = e.At
		}
	}
	why.HeldUntil = c.damping.HeldUntil(name)
	why.Penalty = c.damping.Penalty(now, name)
	return why, true
}

// explanation returns what Explain does, without HeldUntil and Penalty.
func (c *Core) explanation(now time.Time, m *member) swim.Explanation {
	report := c.loss.Hides(m.Name())
	return swim.Explanation{
		LossPercent: report.Percent, LossMeasuredBy: report.By,
		Node: m.Name(), State: m.State(), Since: now.Add(-c.table.StateAge(now, m)),
		RTT: m.RTT.Average(), Evidence: append([]swim.Evidence(nil), historyOf(m).evidence...),
	}
}
