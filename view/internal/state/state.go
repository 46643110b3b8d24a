// Package state has what a group agrees on: its members, its committee, and who owns a key.
package state

import (
	"slices"
	"time"
)

// The bounds of a group. The decoder refuses what exceeds them.
const (
	MaxMembers = 10_000
	MaxVoters  = 7
	MaxName    = 255 // bytes of a name or a zone
	MinLease   = 300 * time.Millisecond
	MaxLease   = 5 * time.Minute
	MaxToken   = 1 << 53
)

// Rules says how a State gives owners and tokens. Each value has its own version of the formats.
type Rules uint8

// The rules, oldest first.
const (
	FirstRules   Rules = iota // every member owns keys
	StandbyRules              // Member.Standby and State.Offset count
)

// Settings are those that all members must share.
type Settings struct {
	Lease  time.Duration
	Voters int // how many are wanted
}

// Member is one run of a process.
type Member struct {
	Name, Zone string
	Hash       uint64 // of Name
	Boot       uint64 // random, and new at each start
	Disk       uint64 // random, and new at each start without stored state
	Durable    bool   // it stores its state
	Wants      Settings
	Standby    bool // it owns no key, and does not lead
}

// Voter is a place in the committee. It belongs to stored state, so a process that has forgotten its votes has none.
type Voter struct {
	ID         uint64 // in Raft; an epoch gives none twice
	Name, Zone string
	Disk       uint64
}

// Summary is a State without its members: enough to find the committee, and to judge whether it is lost.
type Summary struct {
	Rev    uint64 // counts all changes
	Number uint64 // counts the views; 0 before the first
	// Size is how many processes may be running: the most members that the group has had, less those that
	// have left since. Before the first view it is the number of members for which that view waits.
	Size int
	Settings
	VoterSet []Voter
	Outgoing []Voter // the former Seats, during joint consensus
}

// IsVoter reports whether this stored state has a seat.
func (o *Summary) IsVoter(disk uint64) bool {
	has := func(s Voter) bool { return s.Disk == disk }
	return slices.ContainsFunc(o.VoterSet, has) || slices.ContainsFunc(o.Outgoing, has)
}

// State is what every member learns. It never changes.
type State struct {
	Summary
	Leader  *Member   // one of Members; nil if there is none
	Members []*Member // oldest first
	Rules   Rules
	Offset  uint64 // raises the tokens
}

// Token returns the fencing token of the view.
func (s *State) Token(epoch uint64) uint64 { return epoch + s.Number + s.Offset }

// Find returns the member with this Boot, or nil.
func (s *State) Find(boot uint64) *Member {
	for _, m := range s.Members {
		if m.Boot == boot {
			return m
		}
	}
	return nil
}

// LeaderName is empty if there is no leader.
func (s *State) LeaderName() string {
	if s.Leader == nil {
		return ""
	}
	return s.Leader.Name
}

// Names returns the names of members, in their order.
func Names(members []*Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

// Change leads from the State with Rev-1 to the one with Rev. With Seats it changes the committee, and otherwise the view.
type Change struct {
	Rev                uint64
	Joined             []*Member
	Failed, Left       []uint64 // Boots, sorted
	VoterSet, Outgoing []Voter

	Rules   Rules
	Offset  uint64
	Toggled []uint64 // Boots, sorted: the members whose Standby changes, among them those that join on standby
}

// Apply returns the State after c.
func (s *State) Apply(c *Change) *State {
	next := *s
	next.Rev++
	if len(c.VoterSet) > 0 {
		next.VoterSet, next.Outgoing = c.VoterSet, c.Outgoing
		return &next
	}
	members := slices.DeleteFunc(slices.Concat(s.Members, c.Joined), func(m *Member) bool {
		return m.In(c.Failed) || m.In(c.Left)
	})
	members = members[:min(len(members), MaxMembers)]
	next.Number = s.Number + 1
	next.Members = members
	next.Size = max(len(members), s.Size-len(c.Left))
	next.Rules = max(s.Rules, c.Rules)
	next.Offset = max(s.Offset, c.Offset)
	for i, m := range members {
		if m.In(c.Toggled) {
			members[i] = new(*m)
			members[i].Standby = !m.Standby
		}
	}
	switch active := next.Active(); {
	case len(active) == 0:
		next.Leader = nil
	case s.Leader == nil || s.Leader.In(c.Failed):
		next.Leader = active[0]
	case s.Leader.In(c.Left) || s.Leader.In(c.Toggled): // a rolling restart replaces the youngest member last
		next.Leader = active[len(active)-1]
	}
	if len(members) > 0 && !slices.ContainsFunc(members, func(m *Member) bool { return m.Wants != members[0].Wants }) {
		next.Settings = members[0].Wants
	}
	return &next
}

// Active returns the members that are not on standby. The caller must not modify the list.
func (s *State) Active() []*Member {
	if s.Rules < StandbyRules {
		return s.Members
	}
	return slices.DeleteFunc(slices.Clone(s.Members), func(m *Member) bool { return m.Standby })
}

// In reports whether the Boot of m is in a sorted list.
func (m *Member) In(boots []uint64) bool {
	return contains(boots, m.Boot)
}

// Machine is what Raft replicates.
type Machine struct {
	State       *State
	NextVoterID uint64
	// Wait is the length of leases that may still run although State does not show them: those of failed members, of
	// a longer setting, or of an earlier epoch. They cease to matter when the view WaitFor is settled.
	Wait    time.Duration
	WaitFor uint64
}

// Entry is an entry in Raft's log: a change, or the message that a view is settled.
type Entry struct {
	Change  *Change
	Settled uint64
}

// Rules returns the rules that a reader of e must know.
func (e *Entry) Rules() Rules {
	if e.Change == nil {
		return FirstRules
	}
	return e.Change.Rules
}

// Apply carries out an entry.
func (m *Machine) Apply(e *Entry) {
	if e.Settled >= m.WaitFor {
		m.Wait = 0
	}
	if c, old := e.Change, m.State; c != nil {
		m.State = old.Apply(c)
		if len(c.Failed) > 0 || m.State.Lease < old.Lease {
			m.Wait = max(m.Wait, old.Lease)
			m.WaitFor = m.State.Number
		}
		for _, s := range c.VoterSet {
			m.NextVoterID = max(m.NextVoterID, s.ID+1)
		}
	}
}
