package meter

import "strings"

// The metrics of the module view. They have no variables, because that module reports them without
// a Meter.
func init() {
	define(Gauge, "view.number", "views",
		"The number of this member's newest view.")
	define(Gauge, "view.members", "members",
		"Members in this member's newest view.")
	define(Gauge, "view.leader", "members",
		"1 on the leader while it has a lease, and 0 otherwise.")
	define(Gauge, "view.lease_left", "ms",
		"What is left of this member's lease. At 0 it neither leads nor holds a key.")
	define(Gauge, "view.voters_spare", "voters",
		"How many more voters may fail. Negative without a quorum.")
	define(Gauge, "view.idle_keys", "keys",
		"Keys that this member holds although their Own or Lead has returned. No member runs their jobs.")
	define(Gauge, "view.overdue_jobs", "jobs",
		"Cancelled jobs of this member that have outlasted Drain.")
	define(Gauge, "view.roster_failing", "members",
		"1 while the last answer of this member's Roster was of no use, and 0 otherwise.")
	define(Counter, "view.changes", "members",
		"Members that views have changed: joined, left, failed, standby or active.", "reason")
	define(Counter, "view.lapses", "leases",
		"Leases of this member that ran out.")
	define(Counter, "view.elections", "elections",
		"Times that this member became the coordinator.")
	define(Counter, "view.dropped", "messages",
		"Messages that were damaged, from a later release, or too many.")
	define(Counter, "view.epochs", "epochs",
		"Epochs that this member has bootstrapped (founded), joined or met. Met means that two ran at once.", "reason")
	define(Sample, "view.settle_time", "ms",
		"Time from a new view until no member may use an older one.")
}

// OfView reports whether m is a metric of module view.
func (m *Metric) OfView() bool { return strings.HasPrefix(m.Name, "memberlist.view.") }
