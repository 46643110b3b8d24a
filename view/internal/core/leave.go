package core

import "time"

// HoldsVote reports whether the group may still count on this member's vote. The last members keep seats that nobody needs.
func (c *Core) HoldsVote() bool { return c.summary.IsVoter(c.self.Disk) && !c.member.viewIsEmpty() }

// LeaveExtension returns how much longer Leave should wait when its time is up. A vote moves in several changes of the
// State, which slow disks prolong, so a voter waits for three leases after each. Answered renewals are no progress: they
// would keep a voter for ever whose vote nobody can take.
func (c *Core) LeaveExtension() time.Duration {
	if !c.summary.IsVoter(c.self.Disk) {
		return 0
	}
	return max(0, c.member.changedAt+voteMoveTimeout(c.summary.Lease)-c.member.clock())
}
