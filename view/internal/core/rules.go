package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// Standby members and raised tokens need state.StandbyRules, which this module's first release does
// not know. Members with different rules would disagree about the owners of keys.
//
// So a group switches to these rules only with the first view that needs them, and only if all
// members of that view know them. The switch lasts for the rest of the epoch. From then on,
// everything that carries the State has a format that the older release refuses. A group that has
// never needed the new rules can still be rolled back.

// SetStandby ends this member's jobs and gives its keys to others, or lets it own keys again.
func (c *Core) SetStandby(standby bool) {
	if m := &c.member; standby != m.standby {
		m.standby = standby
		m.standbyAt = m.clock()
		m.renewNow()
		m.review()
	}
}

// leavesSlowly reports whether Leave has waited for half a lease. The member then goes on standby:
// it gets no new keys, and each old key moves as soon as its job returns. Using standby prevents a
// rollback to the first release, but that release could not hand over such slow jobs anyway.
func (m *member) leavesSlowly() bool { return m.leaving && m.clock() >= m.slowAt() }

func (m *member) slowAt() time.Duration { return m.standbyAt + slowLeaveTime(m.summary.Lease) }

// planSlowLeave schedules a lease request for the moment when a slowly leaving member goes on
// standby. The coordinator must hear that at once, because the process may soon be killed.
func (m *member) planSlowLeave() {
	if m.leaving && !m.reached(m.slowAt()) {
		m.renewAt = min(m.renewAt, m.slowAt())
	}
}

// shedsKeys reports whether this member gives its keys away because a cancelled job has not
// returned in time. It starts no jobs meanwhile, so those keys would be idle. It does so only if
// the group already uses standby, because the first use prevents a rollback.
func (m *member) shedsKeys() bool { return m.overdue > 0 && m.newest().Rules >= state.StandbyRules }

// withdraws reports whether this standby member wants to be expelled. It does if the group has not
// enabled standby within a lease, because only an expulsion can then move its keys. The member
// follows the views from outside afterwards.
func (m *member) withdraws() bool {
	idleInView := m.standby && m.record != nil && len(m.holds) == 0
	switchIsOverdue := m.newest().Rules < state.StandbyRules && m.clock()-m.standbyAt > m.summary.Lease
	return idleInView && switchIsOverdue
}

// Raise asks for a view whose fencing token is above token.
func (c *Core) Raise(token uint64) {
	if token > c.floor && token >= c.member.newest().Token(c.epoch) {
		c.floor, c.dirty = token, true
		c.member.renewNow()
	}
}

// Raised reports whether a call of Raise(token) has taken effect. The first result says that this
// member's newest view has a higher fencing token. The second says that every member with a lease
// has such a view.
func (c *Core) Raised(token uint64) (here, everywhere bool) {
	m := &c.member
	here = m.newest().Number > 0 && m.newest().Token(c.epoch) > token
	return here, here && m.views[0].Number <= m.settled.View && m.views[0].Token(c.epoch) > token
}

// maySwitch reports whether the next view may use standby members and raised fencing tokens. All
// its members and a majority of the voters must run a release that supports them.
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

// addRequests adds to a change the requests for standby and for higher tokens. members are the
// members of the next view. It reports whether a new view is needed to raise the token.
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
