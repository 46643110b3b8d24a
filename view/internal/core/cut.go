package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// burst is the changes that wait for the next view. That view waits until no member is in doubt, and until no more
// changes come. These are the two watermarks of Rapid (Suresh and others, ATC 2018), in time instead of counts.
type burst struct {
	beganAt, grewAt  time.Duration
	size, failed     int
	callAt, calledAt time.Duration // when the roll call began, and its last round
}

// accuse makes members fail unless they answer a roll call. It never shortens a lease, because a firewall can fake a death.
func (c *coordinator) accuse(gone func(*process) bool) {
	for _, p := range c.processes {
		if p.member && gone(p) {
			p.accused = true
			c.soon()
		}
	}
}

// rollCall asks the members that have not spoken since the call began to renew, at growing intervals.
func (c *coordinator) rollCall() {
	next := func() time.Duration { return c.calledAt + rollCallPause(c.lease(), c.calledAt-c.callAt) }
	if c.now-c.callAt > c.lease() || !c.runBy(next()) {
		return
	}
	for _, p := range c.processes {
		if p.member && p.spoke < c.callAt {
			c.answer(p, &wire.Message{Flags: wire.Call})
			c.calledAt = c.now
		}
	}
	c.runBy(next())
}

// cut proposes the next view when its time has come. It reports whether there are changes for one.
func (c *coordinator) cut() bool {
	change, size, doubt := c.pendingChange()
	lease := c.lease()
	// A drain of too many keys to name keeps views from settling, and members keep only maxViews. The second half is for departures.
	crowded := c.settled > 0 && c.state().Number-max(c.settled, c.partial.View) >= maxViews/2 && len(change.Failed)+len(change.Left) == 0
	firstView := c.state().Number == 0
	if size == 0 || crowded || (firstView && !c.mayBegin(change)) {
		c.size, c.failed = 0, 0
		return false
	}
	if c.size == 0 {
		c.beganAt = c.now
	}
	if size > c.size {
		c.grewAt = c.now
	}
	if len(change.Failed) > 0 && c.failed == 0 {
		c.beganAt, c.grewAt, c.callAt, c.calledAt = c.now, c.now, c.now, 0
	}
	c.size, c.failed = size, len(change.Failed)
	calm := c.runBy(max(min(c.grewAt+batchPause(lease), c.beganAt+maxBatchTime(lease)), c.viewAt+minViewInterval(lease)))
	if calm && (!doubt || c.runBy(c.beganAt+maxDoubtTime(lease))) {
		c.raft.Propose(wire.EncodeEntry(&state.Entry{Change: change}))
		c.size, c.failed = 0, 0
	}
	return true
}

// pendingChange returns how the view should change, how many changes that is, and whether a further member may be about to fail.
func (c *coordinator) pendingChange() (change *state.Change, size int, doubt bool) {
	change = new(state.Change)
	lease, first := c.lease(), c.state().Number == 0
	var staying, asking []*process
	for _, p := range c.processes {
		silence := c.now - p.heard
		switch {
		case !p.member:
			// A member that cannot write would return to its former epoch at a restart, so it helps to found none.
			if p.ready && !p.leaving && silence < applicantSilence(lease) && !(first && p.unfit) && !(p.old && c.state().Rules > state.FirstRules) {
				asking = append(asking, p)
			}
		case p.leaving:
			change.Left = append(change.Left, p.boot)
		case p.accused || silence > c.silenceLimit():
			change.Failed = append(change.Failed, p.boot)
		default:
			staying = append(staying, p)
			doubt = doubt || silence > doubtSilence(lease) || p.spoke < c.callAt
		}
	}
	if len(change.Failed)+len(change.Left) == 0 { // a row of joins must not keep a member on a slow link from its lease
		doubt = doubt || slices.ContainsFunc(staying, func(p *process) bool { return p.granted < c.state().Number })
	}
	maySwitch := c.maySwitch(append(staying, asking...))
	admitted := c.admit(staying, asking, change.Failed, maySwitch)
	for _, p := range admitted {
		change.Joined = append(change.Joined, p.record)
	}
	if c.addWishes(change, append(staying, admitted...), maySwitch) {
		size++
	}
	slices.SortFunc(change.Joined, func(a, b *state.Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.Sort(change.Failed)
	slices.Sort(change.Left)
	return change, size + len(change.Joined) + len(change.Failed) + len(change.Left) + len(change.Toggled), doubt
}

// admit returns those of the asking processes that get a place beside the staying members.
func (c *coordinator) admit(staying, asking []*process, failed []uint64, maySwitch bool) (admitted []*process) {
	if len(asking) == 0 {
		return nil
	}
	taken, failsNow, othersWork := map[string]bool{}, map[string]bool{}, false
	for _, p := range staying {
		taken[p.name], othersWork = true, othersWork || !p.standby
	}
	for _, boot := range failed {
		failsNow[c.byBoot[boot].name] = true
	}
	for _, p := range asking {
		switch {
		case taken[p.name], len(taken) >= state.MaxMembers:
		case othersWork && c.onProbation(p.name, failsNow[p.name]):
		case p.standby && !maySwitch && len(c.state().Members) > 0:
		default:
			taken[p.name], admitted = true, append(admitted, p)
		}
	}
	return admitted
}
