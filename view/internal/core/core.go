// Package core is the protocol of one member of a group. It has no clock, socket, file, goroutine
// or lock.
//
// The caller drives it in steps. A step is a call of Advance, any inputs, and a call of Run. Take
// then returns what to write and to send.
//
// A view is an agreed member list, and an epoch is the time from one bootstrap of the group to the
// next. A view is settled when no process with a lease uses an older one. A key moves to its new
// owner only then.
//
//	member.go       every member renews its lease, and learns the views
//	rights.go       which keys a member holds
//	drain.go        how its cancelled jobs end
//	founder.go      a member without a lease looks for a group, or bootstraps one
//	roster.go       the bootstrap with the orchestrator's list of processes
//	voter.go        a few members run Raft; raftlog.go has their log
//	coordinator.go  Raft's leader is the coordinator of the group
//	renewal.go      the coordinator grants leases,
//	settle.go       announces which view is settled,
//	cut.go          proposes new views,
//	crashloop.go    keeps out members that fail repeatedly,
//	voterset.go     replaces voters,
//	lossy.go        and steps down if it loses most packets; lossy members get no lease
//	gate.go         which messages wait for a write to the disk
//	rules.go        standby members and raised tokens, and how a group enables them
//	times.go        the times, as fractions of the lease, and the relations that safety needs
//
// view/model has a Promela model of leases and settled views.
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

// Config has the settings with which a member starts.
type Config struct {
	Name, Zone string
	Expect     int
	Roster     bool // the caller can list all processes that may be running
	Standby    bool
	Drain      time.Duration
	Settings   state.Settings
	Durable    bool       // the caller stores the state in a file
	Stored     *wire.File // the file of an earlier run, or nil
	Rand       *rand.Rand
}

// Core is one member.
type Core struct {
	node
	member   member
	founder  founder
	gate     gate
	voter    *voter        // nil unless it has been a Raft voter since the last bootstrap
	writeAt  time.Duration // when the last write began
	restored bool          // the voter was restored from the file
}

// New returns a member whose monotonic time is 0, and whose wall clock shows wall. It fails if Raft
// refuses the stored state.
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

// Advance sets the current time. Call it before each batch of inputs.
func (c *Core) Advance(t Time) {
	// The monotonic clock may stop while the host is suspended. Detect that by the wall clock,
	// because the lease runs out during that time too.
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

// Run does what is due, and returns the monotonic time at which to call it again.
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

// Take returns the messages to send now. It also returns the state file if that needs writing and
// no write is under way. The caller writes the file and then calls Wrote, and keeps calling Take
// meanwhile.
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
		c.outbox = nil // a founder must not announce an epoch that it could not store
	}
	return file, c.release()
}

func (c *Core) needsWrite() bool { return c.dirty && c.gate.writing == nil }

// Pending reports whether Take and Events have something to return.
func (c *Core) Pending() (take, events bool) {
	return c.needsWrite() || len(c.outbox)+len(c.gate.freed) > 0, len(c.events) > 0
}

// Wrote takes the result of a write. After an error the voter sends and handles nothing until a
// write succeeds, so that no other member relies on state that is missing from the file.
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

// NeedsPeers reports whether the caller should keep calling SetPeers. A non-voter talks only to the
// voters, so it needs no peer list while its lease is being renewed.
func (c *Core) NeedsPeers() bool { return !c.member.served() || c.summary.IsVoter(c.self.Disk) }

// SetPeers sets the peers: the sorted names of memberlist's members that run this protocol,
// including this one. suspects are the peers that memberlist suspects. SetPeers keeps both
// arguments.
func (c *Core) SetPeers(names []string, suspects map[string]bool) {
	before := c.peers
	c.peers, c.founder.suspects = names, suspects
	c.withVoter(func(v *voter) { v.peersChanged(before) })
}

// Handle processes a received message. It may modify and keep m.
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

// withVoter calls f if this member can vote. Raft panics when a message contradicts its log, for
// example after the file was restored from a backup. withVoter recovers from that, and the member
// continues as if it had lost its stored state.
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

// Panic is a recovered panic of Raft or of the code that calls it.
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
