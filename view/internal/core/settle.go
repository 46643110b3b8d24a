package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// settling is what the coordinator has announced about old views. A view is settled when no process
// with a lease uses an older one. Only then may the keys that moved in that view be used by their
// new owners.
type settling struct {
	settled     uint64           // the oldest view that a member with a lease may still use
	partial     state.Settlement // a newer view, in force except for keys with stopping jobs
	partialAt   time.Duration    // when partial was last computed
	settleAfter time.Duration    // when all leases that the State does not show have ended

	soleAt    time.Duration // the latest time at which this was certainly the only coordinator
	timedRead uint64        // a pending leadership check, begun at timedAt; 0 if none
	timedAt   time.Duration
}

// mayHaveLease reports whether a process may still have a lease. For a member, it is not enough
// that p.leaseEnd has passed: a later coordinator, unknown to this one, may have renewed the lease.
// So a majority must also have confirmed this coordinator's term since then. An expelled process
// needs no such check, because no coordinator renews its lease.
func (c *coordinator) mayHaveLease(p *process) bool {
	if !c.runBy(p.leaseEnd) {
		return true
	}
	renewable := p.member && !p.leaving
	return renewable && c.soleAt < max(p.leaseEnd, c.settleAfter)
}

// oldestViewInUse returns the oldest view that a process with a lease may still use.
func (c *coordinator) oldestViewInUse() uint64 {
	oldest := c.state().Number
	for _, p := range c.processes {
		if p.acked < c.state().Number && c.mayHaveLease(p) {
			oldest = min(oldest, p.acked)
		}
	}
	return oldest
}

// forgetOutsiders drops the processes outside the view that are silent and have no lease.
func (c *coordinator) forgetOutsiders() {
	c.processes = slices.DeleteFunc(c.processes, func(p *process) bool {
		forget := !p.member && c.now > max(p.leaseEnd, p.renewedAt+c.lease())
		if forget {
			delete(c.byBoot, p.boot)
		}
		return forget
	})
}

// settle finds out which views are no longer in use, and announces that to the members.
func (c *coordinator) settle() {
	oldest := c.oldestViewInUse()
	c.forgetOutsiders()
	oldLeasesEnded := c.runBy(c.settleAfter)
	if !oldLeasesEnded {
		return
	}
	advanced := oldest > c.settled
	c.settled = max(c.settled, oldest)
	if advanced && oldest == c.state().Number && c.viewAt > 0 {
		c.emit(Event{Kind: Settled, Took: c.now - c.viewAt})
	}
	freedKeys := c.settlePartly()
	if freedKeys || advanced {
		for _, p := range c.processes {
			if p.member {
				c.sendSettled(p)
			}
		}
	}
}

// settlePartly lets keys move to their new owners, except those whose old jobs are still stopping.
// It reports whether more keys may move now. It acts at most once per partialSettleInterval,
// because each result costs a message to every member, and most jobs return at once.
func (c *coordinator) settlePartly() bool {
	s := state.Settlement{View: c.state().Number}
	if c.settled == s.View || !c.runBy(max(c.viewAt, c.partialAt)+partialSettleInterval(c.lease())) {
		return false
	}
	for _, p := range c.processes {
		switch {
		case !c.mayHaveLease(p):
		case p.partial.View > p.acked && len(s.Draining)+len(p.partial.Draining) <= state.MaxDraining:
			s.View = min(s.View, p.partial.View)
			s.Draining = append(s.Draining, p.partial.Draining...)
		default:
			s.View = min(s.View, p.acked)
		}
	}
	slices.Sort(s.Draining)
	s = c.partial.Merge(s)
	unchanged := s.View == c.partial.View && len(s.Draining) == len(c.partial.Draining)
	if s.View <= c.settled || unchanged {
		return false
	}
	c.partial, c.partialAt = s, c.now
	return true
}

func (c *coordinator) draining() bool { return c.partial.View > c.settled }

// sendSettled tells p the oldest view still in use, and the keys whose jobs are still stopping.
// This is sent apart from the lease, because a long list needs TCP, and a lease must not wait for
// that.
func (c *coordinator) sendSettled(p *process) {
	m := new(wire.Message)
	if c.draining() {
		m.Partial = c.partial
	}
	c.answer(p, m)
}
