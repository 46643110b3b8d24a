package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// settling is what the coordinator has told the members about old views.
type settling struct {
	settled     uint64           // the oldest view that a member with a lease may still use
	partial     state.Settlement // may be ahead of settled while jobs drain
	partialAt   time.Duration    // when partial was last computed
	settleAfter time.Duration    // when the leases of Machine.Wait have ended

	soleAt    time.Duration // no later coordinator existed at that time
	timedRead uint64        // the read that will move soleAt to timedAt, or 0
	timedAt   time.Duration
}

// mayHaveLease counts a member's lease as ended only once a majority has confirmed this term after that end. Otherwise
// a later coordinator may have renewed it for a job that drains. None renews the lease of an expelled process.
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

// settle finds out which views are no longer in use, and tells the members.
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

// settlePartly frees the keys that wait only for the jobs of other keys, and reports whether there are new ones. It
// pauses between two such results, because each costs a message to every member, and most jobs return at once.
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

// sendSettled is a message of its own, because it may be too large for a packet, and a lease must not wait for a stream.
func (c *coordinator) sendSettled(p *process) {
	m := new(wire.Message)
	if c.draining() {
		m.Partial = c.partial
	}
	c.answer(p, m)
}
