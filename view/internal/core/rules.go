package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// Standby members and raised tokens need state.StandbyRules, which this module's first release lacks. The first view that needs
// these rules switches them on for the rest of the epoch, and only if all its members know them. From then on, what
// carries the State has a format that the older release refuses. So two rules of ownership never run together, and a
// group that has not needed them can be rolled back.

// SetStandby ends this member's jobs and gives its keys to others, or lets it own keys again.
func (c *Core) SetStandby(standby bool) {
	if m := &c.member; standby != m.standby {
		m.standby = standby
		m.standbyAt = m.clock()
		m.renewNow()
		m.review()
	}
}

// leavesSlowly reports whether Leave has waited for half a lease. The member then goes on standby, so that each of its
// keys moves on its own, and it is given no further ones. The older release could not hand such jobs over anyway.
func (m *member) leavesSlowly() bool { return m.leaving && m.clock() >= m.slowAt() }

func (m *member) slowAt() time.Duration { return m.standbyAt + slowLeaveTime(m.summary.Lease) }

// planSlowLeave makes a renewal due as soon as leavesSlowly holds, because the process may be killed soon.
func (m *member) planSlowLeave() {
	if m.leaving && !m.reached(m.slowAt()) {
		m.renewAt = min(m.renewAt, m.slowAt())
	}
}

// shedsKeys reports whether this member goes on standby for an overdue job. It starts no job meanwhile, so its other
// keys would be idle until the slowest has drained. A late job alone does not switch the rules, because that prevents a rollback.
func (m *member) shedsKeys() bool { return m.overdue > 0 && m.newest().Rules >= state.StandbyRules }

// withdraws reports whether this member is on standby, and the group cannot switch its rules. Then only an expulsion
// moves its keys. It follows the views from outside.
func (m *member) withdraws() bool {
	idleInView := m.standby && m.record != nil && len(m.holds) == 0
	switchIsOverdue := m.newest().Rules < state.StandbyRules && m.clock()-m.standbyAt > m.summary.Lease
	return idleInView && switchIsOverdue
}

// Raise asks for a view whose token is above this one.
func (c *Core) Raise(token uint64) {
	if token > c.floor && token >= c.member.newest().Token(c.epoch) {
		c.floor, c.dirty = token, true
		c.member.renewNow()
	}
}

// Raised reports whether the newest view has a token above this one, and whether all members with a lease know such a view.
func (c *Core) Raised(token uint64) (here, everywhere bool) {
	m := &c.member
	here = m.newest().Number > 0 && m.newest().Token(c.epoch) > token
	return here, here && m.views[0].Number <= m.settled.View && m.views[0].Token(c.epoch) > token
}

// maySwitch reports whether the next view may have the new rules. A majority of the voters must be able to read it.
func (c *coordinator) maySwitch(members []*process) bool {
	s := c.state()
	if s.Rules >= state.StandbyRules {
		return true
	}
	mayBeOld := func(p *process) bool { return p.old || p.renewedAt == 0 }
	if slices.ContainsFunc(members, mayBeOld) || len(s.Outgoing) > 0 {
		return false
	}
	readsNewRules := func(v state.Voter) bool {
		return slices.ContainsFunc(c.processes, func(p *process) bool {
			isThatVoter := p.record != nil && p.record.Disk == v.Disk
			return isThatVoter && !p.old && c.now-p.renewedAt < s.Lease
		})
	}
	return count(s.VoterSet, readsNewRules) > len(s.VoterSet)/2
}

// addRequests adds to a change what the processes ask for beyond a place. members are those of the next view.
// It reports whether the change is needed for its token.
func (c *coordinator) addRequests(change *state.Change, members []*process, maySwitch bool) (raises bool) {
	s := c.state()
	floor := uint64(0)
	for _, p := range c.processes {
		floor = max(floor, p.floor)
	}
	change.Rules, change.Offset = s.Rules, s.Offset
	token := s.Token(c.epoch)
	if !maySwitch {
		return floor == token
	}
	for _, p := range members {
		wasOnStandby := p.member && p.record.Standby
		if p.renewedAt > 0 && p.standby != wasOnStandby {
			change.Toggled = append(change.Toggled, p.boot)
		}
	}
	slices.Sort(change.Toggled)
	change.Offset += max(floor, token) - token
	if len(change.Toggled) > 0 || change.Offset > 0 {
		change.Rules = state.StandbyRules
	}
	return floor >= token
}
