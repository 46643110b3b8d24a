// Package core is the protocol of one member of a group. It has no clock, socket, file, goroutine or lock.
//
// A step is Advance, any inputs, and Run. Take then returns what to write and to send.
//
//	member.go       every member renews its lease, and learns the views
//	rights.go       which keys it holds; drain.go: how its jobs end
//	founder.go      without a lease it looks for a group, or founds an epoch; roster.go: by the orchestrator's list
//	voter.go        a few members run Raft; raftlog.go has their log
//	coordinator.go  Raft's leader coordinates the group
//	renewal.go      it grants leases
//	settle.go       it says which view is settled
//	cut.go          it proposes views; crashloop.go: without names that keep failing
//	seats.go        it keeps the committee complete
//	lossy.go        it hands over if it loses most packets; members that do get no lease
//	gate.go         which messages wait for a write
//	rules.go        standby members and raised tokens, and how a group switches them on
//	times.go        the times, as fractions of the lease, and the relations that safety rests on
//
// view/model has the rules of leases and settling in Promela.
package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// Config is what a member is started with.
type Config struct {
	Name, Zone string
	Expect     int
	Roster     bool // the caller answers TakeRosterRequest
	Standby    bool
	Drain      time.Duration
	Settings   state.Settings
	Durable    bool       // the caller writes the file
	Stored     *wire.File // nil if there is none
	Rand       *rand.Rand
}

// Core is one member.
type Core struct {
	node
	member   member
	founder  founder
	gate     gate
	voter    *voter        // nil unless this member has had a seat in this epoch
	writeAt  time.Duration // when the last write began
	restored bool          // the voter has begun with stored state
}

// New returns a member whose monotonic time is 0. It fails if Raft refuses the stored state.
func New(conf Config, wall time.Duration) (c *Core, err error) {
	c = &Core{node: node{rand: conf.Rand, peers: []string{conf.Name}, dirty: true, now: origin, wall: wall, crashes: crashes{}}}
	if conf.Roster {
		c.roster = new(roster)
	}
	c.self = state.Member{Name: conf.Name, Zone: conf.Zone, Boot: c.rand.Uint64(), Disk: c.rand.Uint64(), Durable: conf.Durable, Wants: conf.Settings}
	c.summary.Settings = conf.Settings
	c.member = member{node: &c.node, holds: map[string]*hold{}, standby: conf.Standby, drainer: drainer{drain: conf.Drain, limit: conf.Drain}}
	c.founder = founder{node: &c.node, expect: conf.Expect, reports: map[string]report{}}
	if f := conf.Stored; f != nil {
		c.offset = f.Offset
		c.floor = f.Floor
		c.restored = f.VoterID > 0
		c.self.Disk = f.Disk
		if f.Epoch > 0 {
			c.epoch, c.summary = f.Epoch, f.Summary
		}
		if f.VoterID > 0 {
			err = guard(func() { c.voter = newVoter(&c.node, f.VoterID, storedLog(f)) })
		}
	}
	return c, err
}

// Advance begins a step.
func (c *Core) Advance(t Time) {
	// The monotonic clock may stop while the host is suspended. A holder counts that time too.
	now := origin + t.Mono
	wallPassed := t.Wall - c.wall
	monoPassed := now - c.now
	if jump := wallPassed - monoPassed; jump > clockTolerance {
		c.member.jumped += min(jump, state.MaxLease)
	}
	c.now = now
	c.wall = t.Wall
	c.member.expire()
}

// Run does what is due, and returns the monotonic time of the next step.
func (c *Core) Run() time.Duration {
	c.wake = c.now + c.summary.Lease
	if c.writeErr != nil && c.due(c.writeAt+c.summary.Lease) {
		c.dirty = true
	}
	c.member.run()
	manual := c.founder.manual != nil
	if size := c.founder.run(&c.member, c.hello); size > 0 {
		c.found(size)
		c.foundedManually = manual
	}
	c.planRosterRead()
	c.withVoter(func(v *voter) { v.run(c.member.leased()) })
	return c.wake - origin
}

// Take returns the messages to send now, and the file if it has changed and no write is under way. The caller must write
// the file and then call Wrote. It goes on calling Take meanwhile.
func (c *Core) Take() (file *wire.File, messages []Outgoing) {
	c.dirty = c.dirty && c.self.Durable
	if c.needsWrite() {
		c.writeAt = c.now
		c.dirty = false
		c.gate.writing = new(c.currentFileState())
		file = &wire.File{Name: c.self.Name, Disk: c.self.Disk, Epoch: c.epoch, Summary: c.summary, Offset: c.offset, Floor: c.floor}
		if c.voter != nil {
			file.VoterID = c.voter.id
			c.voter.log.store(file)
		}
	}
	if c.writeErr != nil && c.summary.Rev == 1 && c.summary.IsVoter(c.self.Disk) {
		c.outbox = nil // nobody may learn of an epoch that its founder could forget
	}
	return file, c.release()
}

func (c *Core) needsWrite() bool { return c.dirty && c.gate.writing == nil }

// Pending reports whether Take and Notes have something to return.
func (c *Core) Pending() (take, events bool) {
	return c.needsWrite() || len(c.outbox)+len(c.gate.freed) > 0, len(c.events) > 0
}

// Wrote takes the result of a write. After an error the voter stands still until a write succeeds, so no other
// member learns what the file lacks.
func (c *Core) Wrote(err error) {
	if (err == nil) != (c.writeErr == nil) {
		c.emit(Event{Kind: Wrote, Err: err})
	}
	c.writeTook = min(c.now-c.writeAt, maxWriteAllowance(c.summary.Lease))
	if c.writeTook > slowWriteTime(c.summary.Lease) {
		c.emit(Event{Kind: SlowWrite, Took: c.now - c.writeAt})
	}
	c.writeErr = err
	c.outbox = append(c.gate.wrote(err), c.outbox...)
	if err != nil {
		c.outbox = nil
		if c.voter != nil {
			c.voter.coordinator = nil
		}
	}
	c.withVoter(func(v *voter) { v.acknowledge(&c.gate.stored) })
}

// NeedsPeers reports whether SetPeers matters now. A member with a lease and without a seat needs only the committee.
func (c *Core) NeedsPeers() bool { return !c.member.served() || c.summary.IsVoter(c.self.Disk) }

// SetPeers takes the sorted names of the members that have a channel, with this one, and those that memberlist suspects. It keeps both.
func (c *Core) SetPeers(names []string, suspects map[string]bool) {
	before := c.peers
	c.peers, c.founder.suspects = names, suspects
	c.withVoter(func(v *voter) { v.peersChanged(before) })
}

// Handle takes a message, which it may change and keep.
func (c *Core) Handle(m *wire.Message) {
	switch {
	case m.Kind == wire.Hello:
		c.handleHello(m)
	case m.Epoch != c.epoch || c.epoch == 0:
	case m.Kind == wire.Renew:
		c.withVoter(func(v *voter) { v.handleRenew(m) })
	case m.Kind == wire.Answer && m.To != "":
		to := m.To
		m.To, m.Via = "", c.self.Name
		c.forward(to, m)
	case m.Kind == wire.Answer && m.Boot == c.self.Boot:
		c.member.handleAnswer(m)
	case m.Kind == wire.Raft && m.ToDisk == c.self.Disk && c.writeErr == nil:
		c.handleRaft(m)
	}
}

func (c *Core) handleRaft(m *wire.Message) {
	r := decodeRaft(m.Raft)
	if r == nil {
		c.dropped++
		return
	}
	if c.voter == nil || r.GetTo() > c.voter.id {
		c.voter = newVoter(&c.node, r.GetTo(), emptyLog())
	}
	c.withVoter(func(v *voter) { v.handleRaft(r, state.Voter{ID: r.GetFrom(), Name: m.From, Disk: m.Disk}) })
}

// withVoter calls f if this member can vote. Raft panics when a message contradicts its log, as after a file was
// restored from a backup. The member then goes on as one that has lost its state.
func (c *Core) withVoter(f func(*voter)) {
	if c.voter == nil || c.writeErr != nil {
		return
	}
	if err := guard(func() { f(c.voter) }); err != nil {
		c.voter = nil
		c.self.Disk = c.rand.Uint64()
		c.dirty = true
		c.outbox = nil
		c.gate.later = nil
		c.emit(Event{Kind: RaftFailed, Err: err, Restored: c.restored && !errors.As(err, new(runtime.Error))})
		c.restored = false
	}
}

// Panic is a panic of Raft or of the code around it.
type Panic struct {
	Value any
	Stack string
}

func (p *Panic) Error() string { return fmt.Sprint("raft: ", p.Value) }

// Unwrap returns the value if that is an error.
func (p *Panic) Unwrap() error {
	err, _ := p.Value.(error)
	return err
}

func guard(f func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &Panic{p, string(debug.Stack())}
		}
	}()
	f()
	return nil
}
