package core

import "time"

// HoldsVote reports whether the group may still need this member's vote. The last members to leave
// remain voters, but an empty group does not need them.
func (c *Core) HoldsVote() bool { return c.summary.IsVoter(c.self.Disk) && !c.member.viewIsEmpty() }

// LeaveExtension returns how much longer Leave should wait after its timeout. Replacing a voter
// takes several changes of the State, which slow disks delay. So a voter waits for three leases
// after each change. Lease renewals are not progress, or a voter that nobody can replace would wait
// for ever.
func (c *Core) LeaveExtension() time.Duration {
	if !c.summary.IsVoter(c.self.Disk) {
		return 0
	}
	return max(0, c.member.changedAt+voteMoveTimeout(c.summary.Lease)-c.member.clock())
}
