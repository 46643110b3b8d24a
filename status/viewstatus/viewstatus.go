// Package viewstatus has what a member of a group with agreed views says about itself. The module
// github.com/swimguard/memberlist/view fills these types in, and package status shows them. They
// have a package of their own, so that neither of the two links the other.
package viewstatus

import "time"

// MaxListed bounds the lists of keys and of awaited members in a Status.
const MaxListed = 16

// Status is what one member knows about its group at one moment. A liveness probe must not use
// it, because other members and the network change every field.
type Status struct {
	Name string `json:"name"`
	Role Role   `json:"role"`

	// Epoch is 0 until this member hears of a group. Number, Members and Leader are those of its
	// newest view, and zero until it has one of that epoch.
	Epoch   uint64 `json:"epoch"`
	Number  uint64 `json:"number"`
	Members int    `json:"members"`
	Leader  string `json:"leader"`
	Offset  uint64 `json:"offset,omitempty"` // the view's fencing token is Epoch + Number + Offset

	// Standby says that this member has asked to own no key and not to lead.
	Standby bool `json:"standby,omitempty"`

	// Draining counts this member's jobs that are cancelled and have not returned. Overdue counts
	// those of them that have outlasted Config.Drain, and OverdueKeys names the first.
	Draining    int      `json:"draining,omitempty"`
	Overdue     int      `json:"overdue,omitempty"`
	OverdueKeys []string `json:"overdue_keys,omitempty"`

	// Idle counts the keys that this member holds although their Own or Lead has returned, so that
	// no member runs their jobs. IdleKeys names the first. The empty key is the leadership.
	Idle     int      `json:"idle,omitempty"`
	IdleKeys []string `json:"idle_keys,omitempty"`

	// WaitsFor names the first members for which a bootstrap by Config.Roster waits; NoLease says
	// why. RosterError is why the last answer of the roster was of no use. A group with a quorum
	// works in spite of that.
	WaitsFor    []string `json:"waits_for,omitempty"`
	RosterError string   `json:"roster_error,omitempty"`

	Lease     time.Duration `json:"lease_ns"`           // the length of a lease in this group
	LeaseLeft time.Duration `json:"lease_left_ns"`      // 0 without a lease
	NoLease   string        `json:"no_lease,omitempty"` // why this member has no lease, and what to do; empty while it has one

	// Voters is the newest committee that this member knows. Spare is how many more of them may
	// fail. It is negative if the voters in reach are no majority, and 0 if none is known. A change
	// of the committee also needs a majority of the former one. While only that majority is missing
	// and no coordinator answers, both fields describe the former committee.
	Voters []Voter `json:"voters,omitempty"`
	Spare  int     `json:"spare"`

	// Exposed says how the settings would let a second group begin beside this one, with a second
	// leader. It is empty if they do not.
	Exposed string `json:"exposed,omitempty"`

	// StoreError is why this member cannot write its state. It does not vote meanwhile.
	StoreError string `json:"store_error,omitempty"`

	// Changes are the last views that this member has seen, oldest first, and 16 at most. Their
	// lists are shared, and must not be modified.
	Changes []Change `json:"changes,omitempty"`
}

// Role is a member's part in the agreement. The leader of a view may have any role but RoleOutside.
type Role string

// The roles.
const (
	RoleOutside     Role = "outside"     // is not in the view
	RoleMember      Role = "member"      // is in the view
	RoleVoter       Role = "voter"       // has a seat in the committee too
	RoleCoordinator Role = "coordinator" // is the voter that proposes views and grants leases
)

// Voter is a seat in the committee.
type Voter struct {
	Name        string `json:"name"`
	Zone        string `json:"zone,omitempty"`
	InReach     bool   `json:"in_reach"` // it is in the view; while no coordinator answers: it answers, and has its state
	Coordinator bool   `json:"coordinator,omitempty"`
}

// Change is a view, and why it came. The lists are empty if this member has not seen the view
// before it.
type Change struct {
	Time    time.Time `json:"time"` // when this member learned of it
	Epoch   uint64    `json:"epoch"`
	Number  uint64    `json:"number"`
	Leader  string    `json:"leader"`
	Joined  []string  `json:"joined,omitempty"`
	Left    []string  `json:"left,omitempty"`
	Failed  []string  `json:"failed,omitempty"`
	Standby []string  `json:"standby,omitempty"` // have gone on standby, or have joined so
	Active  []string  `json:"active,omitempty"`  // have ended their standby
}
