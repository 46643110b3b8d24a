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
)

// Settings are those that all members must share.
type Settings struct {
	Lease  time.Duration
	Voters int
}

// Member is one run of a process.
type Member struct {
	Name, Zone string
	Hash       uint64 // of Name
	Boot       uint64 // random, and new at each start
	Disk       uint64 // random, and new at each start without stored state
	Durable    bool   // it stores its state
	Wants      Settings
}

// Seat is a place in the committee. It belongs to stored state, so a process that has forgotten its votes has none.
type Seat struct {
	ID         uint64 // in Raft; an epoch gives none twice
	Name, Zone string
	Disk       uint64
}

// Outline is a State without its members: enough to find the committee, and to judge whether it is lost.
type Outline struct {
	Rev    uint64 // counts all changes
	Number uint64 // counts the views; 0 before the first
	// Size is how many processes may be running: the most members that the group has had, less those that
	// have left since. Before the first view it is the number of members for which that view waits.
	Size int
	Settings
	Seats    []Seat
	Outgoing []Seat // the former Seats, during joint consensus
}

// Seated reports whether this stored state has a seat.
func (o *Outline) Seated(disk uint64) bool {
	has := func(s Seat) bool { return s.Disk == disk }
	return slices.ContainsFunc(o.Seats, has) || slices.ContainsFunc(o.Outgoing, has)
}

// State is what every member learns. It never changes.
type State struct {
	Outline
	Leader  *Member   // one of Members; nil if there is none
	Members []*Member // oldest first
}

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
	Rev             uint64
	Joined          []*Member
	Failed, Left    []uint64 // Boots, sorted
	Seats, Outgoing []Seat
}

// Apply returns the State after c.
func (s *State) Apply(c *Change) *State {
	next := *s
	if next.Rev++; len(c.Seats) > 0 {
		next.Seats, next.Outgoing = c.Seats, c.Outgoing
		return &next
	}
	members := slices.DeleteFunc(slices.Concat(s.Members, c.Joined), func(m *Member) bool {
		return m.In(c.Failed) || m.In(c.Left)
	})
	members = members[:min(len(members), MaxMembers)]
	next.Number, next.Members, next.Size = s.Number+1, members, max(len(members), s.Size-len(c.Left))
	switch {
	case len(members) == 0:
		next.Leader = nil
		return &next
	case s.Leader == nil || s.Leader.In(c.Failed):
		next.Leader = members[0]
	case s.Leader.In(c.Left): // a rolling restart replaces the youngest member last
		next.Leader = members[len(members)-1]
	}
	if !slices.ContainsFunc(members, func(m *Member) bool { return m.Wants != members[0].Wants }) {
		next.Settings = members[0].Wants
	}
	return &next
}

// In reports whether the Boot of m is in a sorted list.
func (m *Member) In(boots []uint64) bool {
	_, found := slices.BinarySearch(boots, m.Boot)
	return found
}

// Machine is what Raft replicates.
type Machine struct {
	State    *State
	NextSeat uint64
	// Wait is the length of leases that may still run although State does not show them: those of failed members, of
	// a longer setting, or of an earlier epoch. They cease to matter when the view WaitFor is settled.
	Wait    time.Duration
	WaitFor uint64
}

// Entry is an entry in Raft's log: a change, or the news that a view is settled.
type Entry struct {
	Change  *Change
	Settled uint64
}

// Apply carries out an entry.
func (m *Machine) Apply(e *Entry) {
	if e.Settled >= m.WaitFor {
		m.Wait = 0
	}
	if c, old := e.Change, m.State; c != nil {
		if m.State = old.Apply(c); len(c.Failed) > 0 || m.State.Lease < old.Lease {
			m.Wait, m.WaitFor = max(m.Wait, old.Lease), m.State.Number
		}
		for _, s := range c.Seats {
			m.NextSeat = max(m.NextSeat, s.ID+1)
		}
	}
}
