package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// burst is the changes that wait for the next view. That view waits until no more changes come, and until no member
// is in doubt. These are the two watermarks of Rapid (Suresh and others, ATC 2018), in time instead of counts.
type burst struct {
	size    int           // how many changes wait; 0 between bursts
	failed  int           // how many of these are failures
	beganAt time.Duration // when the first change came, or the first failure if there is one
	grewAt  time.Duration // when the last change came

	callAt, calledAt time.Duration // when the roll call began, and its last round
}

// update takes the numbers of changes and of failures that wait now. The first failure starts the
// burst anew and begins a roll call, because other members may have failed at the same time.
func (b *burst) update(now time.Duration, size, failed int) {
	if b.size == 0 {
		b.beganAt = now
	}
	if size > b.size {
		b.grewAt = now
	}
	if failed > 0 && b.failed == 0 {
		b.beganAt = now
		b.grewAt = now
		b.callAt = now
		b.calledAt = 0 // the first round is due at once
	}
	b.size = size
	b.failed = failed
}

// end lets the next change begin a new burst. A roll call goes on.
func (b *burst) end() {
	b.size = 0
	b.failed = 0
}

// markGone makes members fail unless they answer a roll call. It never shortens a lease, because a firewall can fake a death.
func (c *coordinator) markGone(gone func(*process) bool) {
	for _, p := range c.processes {
		if p.member && gone(p) {
			p.reportedGone = true
			c.soon()
		}
	}
}

// rollCall asks the members that have not spoken since the call began to renew, at growing intervals.
func (c *coordinator) rollCall() {
	if c.now-c.callAt > c.lease() {
		return
	}
	due := c.runBy(c.nextRollCall())
	if !due {
		return
	}
	for _, p := range c.processes {
		if p.member && c.missesRollCall(p) {
			c.answer(p, &wire.Message{Flags: wire.Call})
			c.calledAt = c.now
		}
	}
	c.runBy(c.nextRollCall()) // wake up for the next round
}

func (c *coordinator) nextRollCall() time.Duration {
	return c.calledAt + rollCallInterval(c.lease(), c.calledAt-c.callAt)
}

// missesRollCall reports whether a process has not renewed since the last roll call began.
func (c *coordinator) missesRollCall(p *process) bool { return p.renewedAt < c.callAt }

// cut collects joins, departures and other changes, and proposes them to Raft as one view when no
// more are expected. It reports whether there are changes for a view, proposed or still waiting.
// Rapid calls such a batch of changes a cut.
func (c *coordinator) cut() bool {
	change, size, hasLate := c.pendingChange()
	if size == 0 || !c.mayPropose(change) {
		c.burst.end()
		return false
	}
	c.burst.update(c.now, size, len(change.Failed))
	due := c.planProposal(hasLate)
	if due {
		c.raft.Propose(wire.EncodeEntry(&state.Entry{Change: change}))
		c.burst.end()
	}
	return true
}

// mayPropose reports whether a change may become the next view at all.
func (c *coordinator) mayPropose(change *state.Change) bool {
	if c.hasTooManyUnsettled() && !removesMembers(change) {
		return false
	}
	isFirstView := c.state().Number == 0
	return !isFirstView || c.mayBegin(change)
}

// hasTooManyUnsettled reports whether only departures may make further views. A drain of too many keys to
// name keeps views from settling, and members keep only maxViews. The second half of those is
// reserved for departures.
func (c *coordinator) hasTooManyUnsettled() bool {
	unsettled := c.state().Number - max(c.settled, c.partial.View)
	return c.settled > 0 && unsettled >= maxViews/2
}

func removesMembers(change *state.Change) bool { return len(change.Failed)+len(change.Left) > 0 }

// planProposal reports whether the burst has waited long enough. If not, it makes the coordinator
// run again when the wait ends. The burst waits first for a pause in the changes and for some
// distance from the last view, and then for the members in doubt.
func (c *coordinator) planProposal(hasLate bool) (due bool) {
	lease := c.lease()
	batchEnd := min(c.grewAt+batchDelay(lease), c.beganAt+maxBatchTime(lease))
	batchIsOver := c.runBy(max(batchEnd, c.viewAt+minViewInterval(lease)))
	if batchIsOver && hasLate {
		return c.runBy(c.beganAt + maxLateWait(lease))
	}
	return batchIsOver
}

// pendingChange returns how the view should change, how many changes that is, and whether the view
// should wait for a member in doubt.
func (c *coordinator) pendingChange() (change *state.Change, size int, hasLate bool) {
	change = new(state.Change)
	staying, asking := c.addDepartures(change)

	hasLate = slices.ContainsFunc(staying, c.mayFailSoon)
	if !hasLate && !removesMembers(change) {
		// A row of joins must not keep a member on a slow link from its lease.
		hasLate = slices.ContainsFunc(staying, c.awaitsLease)
	}

	maySwitch := c.maySwitch(append(staying, asking...))
	admitted := c.admit(staying, asking, change.Failed, maySwitch)
	for _, p := range admitted {
		change.Joined = append(change.Joined, p.record)
	}
	raisesToken := c.addRequests(change, append(staying, admitted...), maySwitch)

	slices.SortFunc(change.Joined, func(a, b *state.Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.Sort(change.Failed)
	slices.Sort(change.Left)
	size = len(change.Joined) + len(change.Failed) + len(change.Left) + len(change.Toggled)
	if raisesToken {
		size++
	}
	return change, size, hasLate
}

// addDepartures adds to a change the members that have left or failed. It returns the other
// members, and the processes that ask for a place.
func (c *coordinator) addDepartures(change *state.Change) (staying, asking []*process) {
	for _, p := range c.processes {
		switch {
		case !p.member:
			if c.wantsToJoin(p) && c.mayJoin(p) {
				asking = append(asking, p)
			}
		case p.leaving:
			change.Left = append(change.Left, p.boot)
		case p.reportedGone || c.now-p.verifiedAt > c.silenceLimit():
			change.Failed = append(change.Failed, p.boot)
		default:
			staying = append(staying, p)
		}
	}
	return staying, asking
}

// wantsToJoin reports whether a process outside the view has lately asked to join it.
func (c *coordinator) wantsToJoin(p *process) bool {
	return p.ready && !p.leaving && c.now-p.verifiedAt < applicantSilence(c.lease())
}

// mayJoin reports whether the group can use a process. One that cannot write would return to its
// former epoch at a restart, so it stays out of a first view.
func (c *coordinator) mayJoin(p *process) bool {
	unfitToFound := p.unfit && c.state().Number == 0
	return !unfitToFound && !c.isTooOld(p)
}

// mayFailSoon reports whether a member is late with its renewal, or with its answer to a roll call.
func (c *coordinator) mayFailSoon(p *process) bool {
	return c.now-p.verifiedAt > lateSilence(c.lease()) || c.missesRollCall(p)
}

// awaitsLease reports whether a member has got no lease in the newest view yet.
func (c *coordinator) awaitsLease(p *process) bool {
	return p.member && p.granted < c.state().Number
}

// admit returns those of the asking processes that get a place beside the staying members.
func (c *coordinator) admit(staying, asking []*process, failed []uint64, maySwitch bool) (admitted []*process) {
	if len(asking) == 0 {
		return nil
	}
	taken := map[string]bool{}
	othersWork := false
	for _, p := range staying {
		taken[p.name] = true
		othersWork = othersWork || !p.standby
	}
	failsNow := map[string]bool{}
	for _, boot := range failed {
		failsNow[c.byBoot[boot].name] = true
	}
	for _, p := range asking {
		switch {
		case taken[p.name], len(taken) >= state.MaxMembers:
		case othersWork && c.onProbation(p.name, failsNow[p.name]): // it may be in a crash loop
		case p.standby && !maySwitch && len(c.state().Members) > 0: // it would get keys
		default:
			taken[p.name] = true
			admitted = append(admitted, p)
		}
	}
	return admitted
}
