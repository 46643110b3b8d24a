package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// unknownViews is how many views an earlier epoch may have had beyond those that a founder
// remembers. It matters only if the founder's wall clock is behind.
const unknownViews = 100_000

// hello returns what this member remembers of the group. A voter can know more than it has learned as a member.
func (c *Core) hello() *wire.Message {
	o := c.summary
	if v := c.voter; v != nil && c.writeErr == nil && v.state().Rev > o.Rev {
		o = v.state().Summary
	}
	m := &wire.Message{Kind: wire.Hello, Disk: c.self.Disk, Expect: c.founder.expect, Summary: &o}
	m.Set(wire.Leased, c.member.leased())
	drainsWithoutLease := c.member.ending > 0 && !c.member.leased()
	m.Set(wire.Unfit, c.writeErr != nil || drainsWithoutLease)
	m.Set(wire.Abstains, c.member.abstains() && c.writeErr == nil)
	m.Set(wire.Leaving, c.member.leaving)
	return m
}

func (c *Core) handleHello(m *wire.Message) {
	if m.Epoch > max(c.epoch, micros(c.wall+maxAhead)) {
		c.founder.refused = report{m, c.now}
		c.emit(Event{Kind: EpochRefused, Epoch: m.Epoch, Name: m.From})
		return
	}
	if m.Epoch != c.epoch && m.Has(wire.Leaving) && m.Summary.Size == 0 {
		return // all have left that group, and its voters are about to go
	}
	olderStillRuns := m.Epoch < c.epoch && m.Has(wire.Call|wire.Leased)
	rivalEpoch := m.Epoch > c.epoch || olderStillRuns
	if rivalEpoch && m.Summary.Number > 0 && c.member.served() {
		c.emit(Event{Kind: EpochsMet, Epoch: m.Epoch, Name: m.From})
	}
	if m.Epoch > c.epoch {
		c.adopt(m.Epoch, m.Summary)
		c.emit(Event{Kind: EpochJoined, Epoch: m.Epoch, Name: m.From})
	}
	if m.Epoch == c.epoch {
		c.remember(m.Summary)
	}
	if m.Epoch < c.epoch || m.Summary.Rev < c.summary.Rev || m.Has(wire.Ask) {
		c.send(m.From, c.hello())
	}
	if !m.Has(wire.Call) {
		c.founder.handleReport(m)
	} else if m.Epoch == c.epoch && c.epoch > 0 {
		c.member.coordinator = m.From
		c.member.renewThrough(m.From)
	}
}

// adopt gives up the lease, the seat and the views for a higher epoch. An epoch always comes with its committee, so
// that this member cannot help to found another one beside it.
func (c *Core) adopt(epoch uint64, o *state.Summary) {
	if c.offset > 0 { // the clock does not lift the new epoch above raised tokens
		c.floor = max(c.floor, min(c.epoch+c.summary.Number+c.offset+unknownViews, state.MaxToken))
	}
	c.offset = 0
	c.foundedManually = false
	c.restored = false
	clear(c.crashes)
	c.epoch = epoch
	c.summary = *o
	c.voter = nil
	c.dirty = true
	c.member.reset()
	c.founder.reset()
}

// found begins an epoch with this member as its only voter. The first view waits for size members. No key has a
// holder for one lease after that, because a member out of sight may have a lease of an earlier epoch.
func (c *Core) found(size int) {
	self := state.Voter{ID: 1, Name: c.self.Name, Zone: c.self.Zone, Disk: c.self.Disk}
	first := &state.State{Summary: state.Summary{Rev: 1, Size: size, Settings: c.self.Wants, VoterSet: []state.Voter{self}}}
	log := firstLog(&state.Machine{State: first, NextVoterID: 2, Wait: max(first.Lease, c.summary.Lease), WaitFor: 1})
	// The random part tells two founders of one instant apart. The clock has passed it before the first token is used.
	spread := c.rand.Uint64N(micros(epochSpread(first.Lease)))
	aboveOldTokens := c.epoch + c.summary.Number + unknownViews
	c.adopt(max(micros(c.wall), aboveOldTokens)+spread, &first.Summary)
	c.voter = newVoter(&c.node, self.ID, log)
	c.emit(Event{Kind: EpochFounded, Epoch: c.epoch})
}

func micros(d time.Duration) uint64 { return uint64(max(0, d.Microseconds())) }

// Found asks the members in sight for their leases, and founds an epoch if none has one.
func (c *Core) Found() *Founding {
	f := &c.founder
	if f.manual == nil {
		clear(f.reports)
		f.manual = &Founding{began: c.now}
		f.helloAt = 0
	}
	return f.manual
}
