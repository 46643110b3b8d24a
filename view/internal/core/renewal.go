package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// A renewal that would exceed these bounds is dropped. Each member may have a successor that asks
// for its place.
const (
	maxProcesses = 2 * state.MaxMembers
	maxRenewals  = 8 * state.MaxMembers
)

// renewal is a request for a lease that waits for its answer.
type renewal struct {
	from  *process
	sent  time.Duration // on the sender's clock
	knows uint64        // the newest view that the sender is known to have
	read  uint64        // the number of the read that must confirm the coordinator's term first
}

// handleRenew takes a renewal, with which a member asks for a lease, or another process for a place
// in the view. It records what the renewal says, sends the changes that the sender lacks, and
// queues the renewal. Its answer waits until a majority has confirmed this term: see confirmed.
func (c *coordinator) handleRenew(m *wire.Message) {
	noRoomForSender := c.byBoot[m.Boot] == nil && len(c.processes) >= maxProcesses
	if len(c.renewals) >= maxRenewals || noRoomForSender {
		c.dropped++
		return
	}
	p := c.process(m.Boot, m.From)

	// These steps compare the renewal with the earlier ones, so they precede the update.
	ready := !p.member && c.isReadyToJoin(m)
	if ready && !p.ready {
		// A new process asks for this name, so a member that has the name has probably ended.
		c.markGone(func(other *process) bool { return other.name == p.name })
	}
	if ready || p.isChangedBy(m) || c.missesRollCall(p) {
		c.soon() // a view may now be due, or settled
	}

	p.update(c.now, m, ready)
	if c.isTooOld(p) {
		c.emit(Event{Kind: TooOld, Name: p.name})
	}

	knows := c.knownView(m)
	c.observeLiveness(p, m.Age, knows)
	c.pushIfBehind(p, m.Rev)

	// A read that has begun already does not show that this was the coordinator when m arrived.
	nextRead := *c.reads + 1
	c.renewals = append(c.renewals, renewal{from: p, sent: m.Sent, knows: knows, read: nextRead})
	if m.Has(wire.Urgent) {
		c.readSoon()
	}
}

// isReadyToJoin reports whether a renewal asks for a place, and its sender has the newest view.
func (c *coordinator) isReadyToJoin(m *wire.Message) bool {
	asks := m.Has(wire.Ready|wire.ReadyOnStandby) && m.Member != nil
	return asks && m.Acked == c.state().Number
}

// isChangedBy reports whether a renewal acknowledges a later view, leaves, or toggles standby.
func (p *process) isChangedBy(m *wire.Message) bool {
	return m.Acked > p.acked || m.Has(wire.Leaving) || m.Has(wire.Standby) != p.standby
}

// update records what a renewal says about its sender.
func (p *process) update(now time.Duration, m *wire.Message, ready bool) {
	p.renewedAt = now
	p.via = m.Via
	p.ready = ready
	p.unfit = m.Has(wire.Unfit)
	p.old = !m.Has(wire.KnowsStandby)
	if m.Member != nil && !p.member {
		p.record = m.Member
	}

	// Renewals may arrive out of order, and a late one must not undo these.
	p.acked = max(p.acked, m.Acked)
	p.partial = p.partial.Merge(m.Partial)
	p.floor = max(p.floor, m.Floor)
	if m.Sent >= p.sent {
		p.sent = m.Sent
		p.standby = m.Has(wire.Standby)
		p.abstains = m.Has(wire.Abstains)
	}

	// A member whose jobs are all overdue (member.stuck) abstains too, but it acknowledges no view.
	calledLeave := m.Has(wire.Abstains) && m.Acked > 0
	p.departs = p.departs || calledLeave
	if m.Has(wire.Leaving) {
		p.leaving = true
		p.leaseEnd = 0 // its jobs have returned, and it has given up its lease
	}
}

// isTooOld reports whether a process runs a release that lacks the rules of this group.
func (c *coordinator) isTooOld(p *process) bool {
	return p.old && c.state().Rules > state.FirstRules
}

// knownView returns the newest view that the sender of a renewal is known to have. Acked can be
// older, because jobs of older views may be draining. A sender that acknowledges no view counts as
// having none, so that it gets no lease and is expelled.
func (c *coordinator) knownView(m *wire.Message) uint64 {
	s := c.state()
	// The newest revision is not needed, because a later change of the seats may wait for a write.
	hasNewestView := c.viewRev <= m.Rev && m.Rev <= s.Rev
	if m.Acked > 0 && hasNewestView {
		return s.Number
	}
	return m.Acked
}

// observeLiveness puts off the expulsion of a process, as far as its renewal shows that answers
// reach it too. age is that of its last answered renewal, which is renewInterval for a healthy
// member. Any more counts as silence, and so does a renewal without the newest view.
func (c *coordinator) observeLiveness(p *process, age time.Duration, knows uint64) {
	if knows == c.state().Number {
		unanswered := max(0, age-renewInterval(c.lease()))
		p.verifiedAt = max(p.verifiedAt, c.now-unanswered)
	}
	if age < c.lease() {
		p.reportedGone = false
	}
}

// pushIfBehind sends a process the changes after its revision, unless a push may be on its way.
func (c *coordinator) pushIfBehind(p *process, rev uint64) {
	isBehind := rev < c.state().Rev
	if isBehind && c.now-p.pushedAt > pushRetryInterval(c.lease(), len(c.processes)) {
		p.pushed = rev
		c.push(p)
	}
	p.pushed = max(p.pushed, rev)
}

// grant answers a renewal. Only a member that knows the newest view gets a lease.
func (c *coordinator) grant(r renewal) {
	p := r.from
	a := &wire.Message{Sent: r.sent}
	if p.member && !p.leaving && r.knows == c.state().Number {
		a.Lease = c.lease()
		p.granted = r.knows
		p.leaseEnd = max(p.leaseEnd, c.now+long(c.lease()))
	}
	a.Set(wire.Probation, !p.member && c.onProbation(p.name, false))
	c.answer(p, a)
	if p.member && c.draining() {
		c.sendSettled(p) // the last one may have been lost
	}
}
