// Package core is the protocol of memberlist: SWIM and Lifeguard as one deterministic
// state machine, without goroutines, locks, clocks or sockets. Package memberlist, which
// has all of these, is called the shell here.
//
// Files that begin with the same word belong together; read the one with the shortest name first. The protocol:
//
//	core, member             the state of the protocol, and what it keeps of one member
//	message, send            what comes in, and what goes out
//	ping, dial               how acks and the ends of TCP connections reach their handlers
//	state*, self, leave*     which state a member is in; this node; leave messages
//	probe*, relay            the failure detector: probes, their targets, answers, indirect pings
//	suspicion                how long a suspicion lasts
//	gossip*, zones           which updates are queued, and which members get it
//	pushpull*                the exchange of tables
//
// What this library adds to it, in any order:
//
//	wires                    idle TCP connections for crash detection
//	name                     two addresses claim one name
//	nonmember                updates from unknown hosts, and members that may be invented
//	identity*, sealing       members with keys of their own; encryption version 2
//	notice                   which members users see, and why a member is in its state
//	health, heal, loss       the actions for the parts of these names
//	inspect, check           what a core believes, and its invariants
//
// Each kind of ping or dial is a type in a file of its name. It gets its events as an ackHandler, a
// timerHandler or a dialHandler. The kinds besides probe and relay:
//
//	final_probe              the last ping before a member is declared dead
//	crash_check              pings to a member that may have crashed
//	death_check              pings to a suspect that is gone from another node's member list
//	liveness_check           what those three have in common
//	leave_check, own_leave   pings with the leave message of another member, and of this node
//	old_address_check        pings to the former owner of a name
//	conflict_check           a ping to another node with this node's name
//	reachability_check       a ping to a joining node before it gets gossip
//	record_query             pings that ask a member for its signed record
//	reconnect_ping           a ping to a member that is gone
//	loss_ping                a TCP ping to a member that loses packets
//	heartbeat, user_ping     pings to a watched member; pings that the program waits for
//	suspect_sync             a push/pull with a suspect
//	list_repair              an anti-entropy sync because member lists differ
//
// What only counts, schedules or remembers is a part: a package beside this one, which owns its fields. A part
// reads the settings and the table, gets the time, and returns a decision. It sends nothing and sets no timer.
//
//	table                    all members, by name, by rank and by zone
//	gossip                   which updates wait, and when the next round is due
//	reconcile                when tables are exchanged, and how two of them are compared
//	admit                    how much a non-member may make this node believe and send
//	health                   how far this node can trust what it observes
//	heal                     which lost members and seeds are tried, and when
//	damping                  how long a member that keeps failing is hidden
//	loss                     which members are hidden because they lose most packets
//	watch                    whether a watched member is up
//
// [Core] has three kinds of methods:
//
//   - Inputs, such as Start, Handle, Expire, Merge and Leave, say what has happened, and
//     most of them when. That time never decreases. Messages are borrowed: an input
//     copies the bytes that it keeps.
//   - Collect returns the [swim.Effects], which is everything that the inputs ask for, and says
//     where to put the next ones.
//   - Queries, such as Self, Explain and NextDeadline, change nothing.
package core

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/swim/damping"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/heal"
	"github.com/swimguard/memberlist/internal/swim/health"
	"github.com/swimguard/memberlist/internal/swim/loss"
	"github.com/swimguard/memberlist/internal/swim/reconcile"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/swim/watch"
)

// Core is one node's view of the cluster. The same inputs in the same order, with
// the same seed, have the same effects. It is not safe for concurrent use:
// the lock of package driver guards it.
type Core struct {
	p   swim.Params
	rng *rand.Rand // makes all random choices

	// The parts. They keep pointers to p and table, so a Core must not be copied.
	table      table.Table
	gossip     gossip.Queue
	pacer      gossip.Pacer
	reconcile  reconcile.Reconciler
	gate       admit.Gate
	health     health.Health
	heal       heal.Search
	damping    damping.Penalties[timerHandler]
	loss       loss.Detector
	heartbeats watch.Heartbeats[timerHandler]

	// The other members.
	explained         []*member    // those with evidence, in the order of their first piece
	unverifiedDetails *table.Local // shared by the unheard members that have no other details
	unverified        int          // members that have not answered anybody: see heard
	verifiedCount     verifiedCount
	unknown           swim.Record // the record of a newcomer until alive makes a real one
	claims            claims
	earlyLeaves       earlyLeaves
	recordQueries     map[*member]*recordQuery

	// This node.
	self          *member       // nil if the shell refused this node as a member
	conflictCheck conflictCheck // another node with the same name
	incarnation   uint32
	own           ownUpdates
	leaving       bool
	ownLeave      *ownLeave // nil until this node has told others that it leaves
	signing       signing

	// Probes and other pings.
	roundsProbe  *probe          // the last one that a round has started, or nil; it may have ended
	extraStarted int             // probes beyond the regular one in this interval
	reminded     time.Time       // when this node last reminded a suspect
	rtt          table.RoundTrip // of all members together
	awaited      awaited
	pings        pings
	log          probeLog

	// Crashes.
	wires       idleConns
	crashChecks crashChecks

	// The targets of gossip.
	selection swim.Selection         // which members get gossip and push/pulls
	busy      map[swim.Endpoint]bool // to which gossip is still under way: see SetBusy

	// Push/pull and other streams.
	dials        dials
	lastDial     swim.DialID
	merge        merge
	suspectPulls int // push/pulls with suspects in progress: see suspectSync

	timers deadline.Queue[timerHandler]
	rounds [roundKinds]deadline.Item[timerHandler] // the timer of each round

	lastTicket swim.Ticket
	fx         *swim.Effects // where the inputs put their effects
}

// New returns a core that knows no member. rng makes all its random choices, the sequence
// numbers of pings among them. So rng must be unpredictable from outside.
func New(p swim.Params, rng *rand.Rand) *Core {
	c := &Core{
		p:       p,
		rng:     rng,
		awaited: awaited{},
		dials:   dials{},
		pings:   pings{newSeq: rng.Uint32},
		fx:      new(swim.Effects),

		unverifiedDetails: newLocal(details{unverified: true, shared: true}),
	}
	c.health = health.New(&c.p, &c.table.Summary)
	c.damping = damping.New[timerHandler](&c.p, &c.table)
	c.loss = loss.New(&c.p, &c.table, rng, c.isVisiblePeer)
	c.gate = admit.New(&c.p, &c.table)
	c.reconcile = reconcile.New(&c.p, &c.table, rng)
	c.pacer = gossip.NewPacer(&c.p, &c.table.Summary)
	c.heal = heal.New(&c.p, &c.table, rng)
	for r := range roundKinds {
		c.rounds[r].Value = r
	}
	return c
}

// Configure replaces all settings except Name, Wires and Identity, which this node has announced.
func (c *Core) Configure(p swim.Params) {
	p.Name = c.p.Name
	p.Wires = c.p.Wires
	p.Identity = c.p.Identity
	c.p = p
	if p.GossipInterval <= 0 {
		c.timers.Remove(&c.rounds[roundGossip])
	}
}

// With Params.UserPings, the first probe comes in the first 1/firstProbeDivisor of the second
// ProbeInterval.
const firstProbeDivisor = 4

// Start announces self, at its first incarnation, and begins to probe, to gossip and to
// push/pull. Each of these begins at a random phase, because nodes that are started
// together must not act together. If the shell refused this node as a member, self is
// nil: the node then follows the cluster without being a member.
func (c *Core) Start(now time.Time, self *swim.Node) {
	c.pacer.SetLast(now.Add(-swim.RandomUpTo(c.rng, c.p.GossipInterval)))
	c.health.Answered(now) // silence counts from the start
	c.log.start(&c.p, now)
	if self != nil {
		c.incarnation = c.p.FirstIncarnation()
		r := swim.Record{Node: *self, Flags: c.p.Flags()}
		m := c.table.Insert(r.Copy(), c.incarnation, now)
		c.self = m
		c.gate.SetOwnHost(m.Addr().Addr())
		if first := c.signing.first; first != nil {
			c.incarnation, c.signing.first = first.entry.Incarnation, nil
			c.table.SetIncarnation(m, c.incarnation)
			keepSigned(c.self, first)
		}
		c.notify(swim.NoticeJoin, m, nil)
		c.trace(swim.TraceEvent{Kind: swim.TraceAlive})
		c.announce(now)
	}
	c.wakeForUser(now)
	if c.p.ProbeInterval > 0 {
		first := swim.RandomUpTo(c.rng, c.p.ProbeInterval)
		if c.p.UserPings { // hashicorp/memberlist gives the program a whole interval to set that delegate up
			first = c.p.ProbeInterval + first/firstProbeDivisor
		}
		c.timers.Set(now, &c.rounds[roundProbe], now.Add(first))
	}
	if c.p.PushPullInterval > 0 {
		c.timers.Set(now, &c.rounds[roundPushPull], now.Add(swim.RandomUpTo(c.rng, c.p.PushPullInterval)+c.reconcile.Interval()))
	}
}

// Expire runs every timer that is due. An early or repeated call is harmless. After a
// late call the other members get the lost time back: see checkPause.
func (c *Core) Expire(now time.Time) {
	c.checkPause(now)
	c.AnnounceFlag(now, swim.FlagSeal2, c.p.Seal2)
	c.AnnounceWrittenMeta(now)
	c.endLoadIfOver(now)
	for it := c.timers.Pop(now); it != nil; it = c.timers.Pop(now) {
		it.Value.onTimer(c, now)
	}
	c.wakeForUser(now)
}

// timerHandler is the Value of a timer.
type timerHandler interface {
	// onTimer runs when the timer is due. The timer is no longer scheduled, and may be set again.
	onTimer(c *Core, now time.Time)
}

// round is a task that the core does again and again.
type round uint8

const (
	roundProbe round = iota
	roundGossip
	roundLoad
	roundForward
	roundPushPull
	roundReap
	roundHeal
	roundPreemptiveRefute
	roundLoss
	roundRepeat
	roundKinds
)

func (r round) onTimer(c *Core, now time.Time) {
	switch r {
	case roundProbe:
		c.probeRound(now, c.rounds[r].At())
	case roundGossip:
		c.gossipRound(now)
	case roundLoad:
		c.loadRound(now)
	case roundForward:
		c.forwardRound(now)
	case roundPushPull:
		c.pushPullRound(now)
	case roundReap:
		c.reap(now)
	case roundHeal:
		c.healRound(now)
	case roundPreemptiveRefute:
		c.refuteToNeighbours(now)
	case roundLoss:
		c.lossRound(now)
	case roundRepeat:
		c.repeatOwnUpdate(now)
	}
}

// NextDeadline returns when Expire must be called next, or zero if no timer is set.
func (c *Core) NextDeadline() time.Time { return c.timers.Next() }

// Pending reports whether there are effects to take.
func (c *Core) Pending() bool { return !c.fx.Empty() }

// Collect makes the next inputs put their effects into fx, which must be empty, and returns
// where they were put before. The shell calls it before and after each step, so that a quiet node
// keeps no memory for effects.
func (c *Core) Collect(fx *swim.Effects) (before *swim.Effects) {
	before, c.fx = c.fx, fx
	return before
}

// Self returns the record of this node, or nil if it was refused as a member.
func (c *Core) Self() *swim.Node {
	if c.self == nil {
		return nil
	}
	return &c.self.Record().Node
}

// Counts returns the number of members in each State.
func (c *Core) Counts() [4]int { return c.table.Counts() }

// Queued returns the number of members about which there is an update to gossip.
func (c *Core) Queued() int { return c.gossip.Len() }

// Health returns the health score of this node.
func (c *Core) Health() int { return c.health.Score() }

func (c *Core) adjustHealth(delta int) {
	if c.health.Adjust(delta) {
		c.trace(swim.TraceEvent{Kind: swim.TraceHealth, N: c.health.Score()})
	}
}

func (c *Core) trace(e swim.TraceEvent) { c.fx.Trace = append(c.fx.Trace, e) }

// notify tells users about a change of m, unless m is hidden. was is the record that the
// change replaces, or nil if users do not see one.
func (c *Core) notify(kind swim.NoticeKind, m *member, was *swim.Record) {
	c.fx.Records = append(c.fx.Records, m.Record())
	if !detailsOf(m).hidden {
		c.fx.Notices = append(c.fx.Notices, swim.Notice{Kind: kind, Node: m.Record(), Was: was})
	}
}

func (c *Core) newTicket() swim.Ticket {
	c.lastTicket++
	return c.lastTicket
}

func (c *Core) dropped(why reason.Reason) {
	c.trace(swim.TraceEvent{Kind: swim.TraceDropped, Reason: why})
}
