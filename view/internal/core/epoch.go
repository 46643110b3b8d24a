package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// unknownViews keeps fencing tokens rising across a new bootstrap, even if the wall clock is
// behind. Each view raises the token by one, and the old group may have had this many views that
// this member never saw.
const unknownViews = 100_000

// hello returns a Hello with what this member remembers of the group. It uses the voter's Raft
// state if that is newer than what the coordinator has sent.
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
		return // all members have left that group, and its voters are about to stop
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

// adopt moves this member to a more recently bootstrapped group (a higher epoch), and gives up its
// lease, vote and views. It also learns that group's voters, so that it cannot help to bootstrap a
// rival.
func (c *Core) adopt(epoch uint64, o *state.Summary) {
	// A new group's fencing tokens start from the clock, but Group.Advance may have raised the old
	// ones above that. So ask the new group for higher tokens.
	if c.offset > 0 {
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

// found bootstraps a new group with this member as its only voter. The first view waits for size
// members. Nobody holds a key for one lease after that view, because an unreachable member may
// still have a lease from the old group.
func (c *Core) found(size int) {
	self := state.Voter{ID: 1, Name: c.self.Name, Zone: c.self.Zone, Disk: c.self.Disk}
	first := &state.State{Summary: state.Summary{Rev: 1, Size: size, Settings: c.self.Wants, VoterSet: []state.Voter{self}}}
	log := firstLog(&state.Machine{State: first, NextVoterID: 2, Wait: max(first.Lease, c.summary.Lease), WaitFor: 1})
	// The epoch's number is the wall clock plus a random part, which tells two simultaneous
	// founders apart. The clock has passed that number before the first token is used.
	spread := c.rand.Uint64N(micros(epochSpread(first.Lease)))
	aboveOldTokens := c.epoch + c.summary.Number + unknownViews
	c.adopt(max(micros(c.wall), aboveOldTokens)+spread, &first.Summary)
	c.voter = newVoter(&c.node, self.ID, log)
	c.emit(Event{Kind: EpochFounded, Epoch: c.epoch})
}

func micros(d time.Duration) uint64 { return uint64(max(0, d.Microseconds())) }

// Found begins a manual bootstrap: it starts a new group unless a peer reports a lease. Later calls
// of Run and Handle fill in the result.
func (c *Core) Found() *Founding {
	f := &c.founder
	if f.manual == nil {
		clear(f.reports)
		f.manual = &Founding{began: c.now}
		f.helloAt = 0
	}
	return f.manual
}
