package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// With a roster, its lowest name bootstraps the group in two steps:
//
//  1. Each name answers, and none has a lease. The founder begins an epoch, and all give up their seats for it.
//  2. The founder reads the roster again. The first view comes if each name was in the new epoch before and after that read.
//
// Safety rests on step 2: at the moment of that read, no process exists that could keep another epoch running.
// Step 1 only spares a group that works.

// roster is the last answer of Config.Roster.
type roster struct {
	names        []string // sorted; nil if the answer is of no use
	problem      string   // why it is of no use
	repeated     bool     // the answer before it was the same
	began, ended time.Duration

	wanted  bool
	reading time.Duration // when the read in progress began, or 0
}

// TakeRosterRequest reports whether the caller should now read the roster, and then call SetRoster.
func (c *Core) TakeRosterRequest() bool {
	r := c.roster
	if r == nil || !r.wanted {
		return false
	}
	r.wanted, r.reading = false, c.now
	return true
}

// SetRoster takes the result of a read.
func (c *Core) SetRoster(names []string, err error) {
	r := roster{began: c.roster.reading, ended: c.now}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" }) // as after the last line of a file
	switch {
	case err != nil:
		r.problem = "the roster cannot be read: " + err.Error()
	case len(names) == 0:
		r.problem = "the roster is empty"
	case len(names) > state.MaxMembers:
		r.problem = fmt.Sprintf("the roster has %d names, and may have %d", len(names), state.MaxMembers)
	case !slices.Contains(names, c.self.Name):
		r.problem = fmt.Sprintf("the roster lacks this member, %q; it begins with %q", c.self.Name, few(names))
	default:
		r.names = names
		r.repeated = slices.Equal(names, c.roster.names)
	}
	*c.roster = r
}

// planRosterRead spares the orchestrator: only the founder reads often. A running group reads now and then, so that
// a broken roster shows before it is needed.
func (c *Core) planRosterRead() {
	r := c.roster
	if r == nil {
		return
	}
	if r.reading > 0 {
		if c.now-r.reading > rosterHangTime {
			*r = roster{reading: r.reading, problem: "the roster's function has not returned, although its context has ended"}
		}
		return
	}
	interval := waitingRosterInterval(c.summary.Lease, len(c.peers))
	switch running := c.member.inRunningGroup(); {
	case running && r.problem == "":
		interval = idleRosterInterval(c.summary.Lease, len(c.peers))
	case running:
		interval = brokenRosterInterval(c.summary.Lease, len(c.peers))
	case r.lowestIs(c.self.Name) || c.peers[0] == c.self.Name:
		interval = founderRosterInterval(c.summary.Lease)
	}
	r.wanted = r.ended == 0 || c.due(r.ended+interval)
}

func (r *roster) lowestIs(name string) bool { return len(r.names) > 0 && r.names[0] == name }

// awaited returns the names that keep step 1 from passing, and why. Members other than the founder ask
// nobody, so they go by memberlist.
func (f *founder) awaited() (names []string, why string) {
	r := f.roster
	// where sets names to those of all for which the statement holds, and reports whether there are any.
	where := func(all []string, holds func(name string) bool) bool {
		names = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !holds(name) })
		return len(names) > 0
	}
	answers := func(name string) bool { return f.reports[name].Message != nil }
	isUnlisted := func(name string) bool {
		_, listed := slices.BinarySearch(r.names, name)
		return !listed
	}
	const silent = "the roster names them, but they do not answer; if their processes have ended, remove them from it"
	switch {
	case !r.lowestIs(f.self.Name):
		if where(r.names, func(name string) bool { return !f.inSight(name) || f.suspects[name] }) {
			return names, silent
		}
		return []string{r.names[0]}, "it has the lowest name in the roster, and its status says more"
	case where(r.names, func(name string) bool { return !answers(name) }):
		return names, silent
	case where(r.names, func(name string) bool { return f.reports[name].Has(wire.Leased) }):
		return names, "they have a lease, so a group is running"
	case where(r.names, func(name string) bool { return f.isUnavailable(name) && !f.reports[name].Has(wire.Abstains) }):
		return names, "they cannot write their state, or have a job that has not returned"
	case !where(r.names, func(name string) bool { return !f.reports[name].Has(wire.Abstains) }):
		return slices.Clone(r.names), "each has left, or has a job that has not returned"
	case where(f.peers, func(name string) bool { return isUnlisted(name) && answers(name) }):
		return names, "they answer, but the roster lacks them"
	}
	return nil, ""
}

// evaluateRoster is step 1. It returns the size of the new group, or 0.
func (f *founder) evaluateRoster(m *member) int {
	r := f.roster
	inStep2 := m.isAnswered() && m.coordinator == f.self.Name && !f.foundedManually
	if inStep2 || m.inRunningGroup() {
		f.stuckSince = 0
		return 0
	}
	if !r.repeated {
		return 0
	}
	if names, _ := f.awaited(); len(names) > 0 {
		f.stuckSince = 0
		return 0
	}
	f.stuckSince = cmp.Or(f.stuckSince, f.now)
	timeout := f.summary.Lease // voters that have just met again may still elect
	switch {
	case m.isAnswered(): // a first view is under way, but the roster may be slow
		timeout = firstViewTimeout(f.summary.Lease, r.ended-r.began)
	case count(f.summary.VoterSet, f.keptState) <= len(f.summary.VoterSet)/2 && !f.justStartedAlone():
		timeout = 0
	}
	if f.now-f.stuckSince < timeout {
		return 0
	}
	return len(r.names)
}

// keptState reports whether a voter answers, and has its state.
func (f *founder) keptState(s state.Voter) bool {
	return f.reports[s.Name].Message != nil && !f.lostState(s)
}

// mayBegin reports whether a change may be the first view. With a roster, that is step 2.
func (c *coordinator) mayBegin(change *state.Change) bool {
	r := c.roster
	if r == nil || c.foundedManually {
		return len(change.Joined) >= c.state().Size
	}
	return r.repeated && len(change.Joined) > 0 && len(c.absent(r.began, r.ended)) == 0
}

// absent returns the names of the roster that were not in this epoch at both times.
func (c *coordinator) absent(from, until time.Duration) []string {
	present := map[string]bool{}
	for _, p := range c.processes {
		hasJoinedEpoch := (p.ready || p.abstains) && !p.unfit
		atBothTimes := p.since <= from && until <= p.renewedAt
		if hasJoinedEpoch && atBothTimes {
			present[p.name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(c.roster.names), func(name string) bool { return present[name] })
}

// whyNoBootstrap returns Status.WaitsFor and Status.NoLease.
func (c *Core) whyNoBootstrap() (names []string, why string) {
	if c.roster.names == nil {
		return nil, "no group answers, and " + cmp.Or(c.roster.problem, "the roster has not been read yet")
	}
	names, why = c.founder.awaited()
	if len(names) == 0 && c.voter != nil && c.voter.coordinator != nil {
		names = c.voter.coordinator.absent(c.now, c.now-c.summary.Lease)
		why = "they have not joined the new epoch, so this member's messages may not reach them"
	}
	if len(names) == 0 {
		return nil, "all names of the roster answer; the bootstrap needs a lease to pass, and two equal answers of the roster in a row"
	}
	return few(names), fmt.Sprintf("no group answers, and the bootstrap waits for %q: %s", few(names), why)
}
