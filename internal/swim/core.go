// Package swim is the protocol of memberlist: SWIM and Lifeguard as one deterministic
// state machine, without goroutines, locks, clocks or sockets. Package memberlist, which
// has all of these, is called the shell here.
//
// Files that begin with the same word belong together; read the one with the shortest name first. The protocol:
//
//	node, member, versions   a member: as users see it, as the core keeps it, and what it announces
//	core, params             the state of the protocol, and its settings
//	message, acks, dial      what comes in: messages, acks, and the ends of streams
//	effects, send, trace     what goes out: packets, streams, notices, and reports for the log
//	table*                   all members
//	state*, self, leave      which state a member is in; this node; goodbyes
//	probe*                   the failure detector
//	suspicion*, look         how long a suspicion lasts; the last ping before a death
//	gossip*, zones           which news is sent, to which members, and when
//	pushpull*, compare*      the exchange of whole tables, or only of their difference
//
// What this library adds to it, in any order:
//
//	wires, alarm             idle streams to neighbours; the quick verdict when they break
//	health*                  whether this node can trust what it observes
//	heal*                    the search for lost members, and for the addresses of Join
//	name*                    two addresses claim one name
//	stranger*                news from unknown hosts, and members that may be invented
//	identity*, sealing       members with keys of their own; encryption version 2
//	notice*, explain         what users see, and why a member is in its state
//	userping, watch*         pings that the program asks for
//	mechanism, sim*          for experiments, tests and simulations only
//
// [Core] has three kinds of methods:
//
//   - Inputs, such as Start, Handle, Expire, Merge and Leave, say what has happened, and
//     most of them when. That time never decreases. Messages are borrowed: an input
//     copies the bytes that it keeps.
//   - Take returns the [Effects], which is everything that the inputs ask for. Collect says
//     beforehand where to put them.
//   - Queries, such as Self, Explain and NextDeadline, change nothing.
package swim

import (
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/rate"
)

// Core is one node's view of the cluster. The same inputs in the same order, with
// the same seed, have the same effects. It is not safe for concurrent use:
// Memberlist.mu guards it.
type Core struct {
	p   Params
	rng *rand.Rand // makes all random choices

	// The members.
	table     memberTable
	explained []*member // the members with evidence, in the order of their first piece
	hosts     hosts
	newcomers newcomers // how many more unknown members gossip may bring
	merged    newcomers // the same for push/pulls
	trusted   newcomers // the same for takesOnTrust
	hasMerged bool      // Merge has been given a member
	merging   bool      // Merge is running
	origin    Origin    // of the table that it merges
	newcomer  *details  // shared by the unheard members that have no other details
	unheard   int       // members that have not answered anybody: see heard
	census    census
	unknown   Record // the record of a newcomer until alive makes a real one

	// This node.
	self          *member // nil if the shell refused this node as a member
	rival         rival   // another node with the same name
	incarnation   uint32
	announced     time.Time // when this node last gossiped about itself
	accusedAt     time.Time // when this node last heard an accusation of itself
	toldSealing   time.Time // when an ack in version 1 last carried the record of this node
	announceAgain bool      // the last announcement reached no member
	leaving       bool
	goodbye       *goodbye // nil until this node has told others that it leaves
	signing       signing

	// How far this node can trust what it observes.
	health  awareness
	hearing hearing
	doubt   doubt

	// Probes and other pings.
	extraStarted int            // probes beyond the regular one in this interval
	reminded     time.Time      // when this node last reminded a suspect
	questions    questions      // see mayAsk
	askedHosts   askedHosts     // see mayAskUnheard
	rtt          roundTrip      // of all members together
	newSeq       func() uint32  // returns a random sequence number
	seq          uint32         // sequence number of the last ping
	awaited      map[uint32]any // what each ping in flight is for: see awaitAck
	relaying     int            // pings in flight for other members
	pinging      int            // pings in flight for calls of Memberlist.Ping
	log          probeLog

	// Crashes.
	wires  wiring
	alarms alarms

	// Gossip.
	gossip     gossipQueue
	pacer      pacer
	user       userPacer
	load       *load         // nil without load
	changes    time.Duration // since table.epoch; runs ahead of the time while members change: see noteChange
	congestion congestion
	selection  Selection         // which members get gossip and push/pulls
	busy       map[Endpoint]bool // to which gossip is still under way: see SetBusy
	answered   answered          // the members that have got gossip with an answer lately

	// Push/pull and other streams.
	dials        map[DialID]*pendingDial
	lastDial     DialID
	rounds       rounds
	graves       map[uint32]grave // by member.rank
	tablesSent   rate.Limiter     // to newcomers that could be referred
	recordsShown rate.Limiter     // see settleDifference
	pushPulls    int              // periodic push/pulls in progress
	suspectPulls int              // push/pulls with suspects in progress: see startAnew
	syncedAgain  bool             // the exchange that follows a join has been scheduled

	// Members that failed, and how to tell them from those of other clusters.
	heal    healer
	cluster ClusterIDs
	flaps   map[string]*flap // by name, for members that died lately
	burst   deathBurst

	claims        []*claim // to the names of members
	earlyGoodbyes []earlyGoodbye
	inquiries     map[*member]*inquiry

	heartbeats map[string]*heartbeat // by the name of the watched member

	// Timers.
	timers        deadline.Queue[any]
	probeTimer    deadline.Item[any]
	gossipTimer   deadline.Item[any]
	pushPullTimer deadline.Item[any]
	reapTimer     deadline.Item[any]
	callOutTimer  deadline.Item[any]

	lastTicket Ticket
	fx         *Effects // of the inputs since the last Take
}

// New returns a core that knows no member. rng makes all its random choices, the sequence
// numbers of pings among them. So rng must be unpredictable from outside.
func New(p Params, rng *rand.Rand) *Core {
	c := &Core{
		p:       p,
		rng:     rng,
		health:  awareness{max: p.AwarenessMax},
		awaited: map[uint32]any{},
		flaps:   map[string]*flap{},
		dials:   map[DialID]*pendingDial{},
		newSeq:  rng.Uint32,
		fx:      new(Effects),

		newcomer: &details{unheard: true, shared: true},
	}
	c.probeTimer.Value = roundProbe
	c.gossipTimer.Value = roundGossip
	c.pushPullTimer.Value = roundPushPull
	c.reapTimer.Value = roundReap
	c.callOutTimer.Value = roundCallOut
	c.heal.timer.Value = roundHeal
	return c
}

// Configure replaces all settings except Name, Wires and Identity, which this node has announced.
func (c *Core) Configure(p Params) {
	p.Name, p.Wires, p.Identity = c.p.Name, c.p.Wires, c.p.Identity
	c.p = p
	c.health.max = p.AwarenessMax
	if p.GossipInterval <= 0 {
		c.timers.Remove(&c.gossipTimer)
	}
}

// Start announces self, at its first incarnation, and begins to probe, to gossip and to
// push/pull. Each of these begins at a random phase, because nodes that are started
// together must not act together. If the shell refused this node as a member, self is
// nil: the node then follows the cluster without being a member.
func (c *Core) Start(now time.Time, self *Node) {
	c.pacer.last = now.Add(-c.randomUpTo(c.p.GossipInterval))
	c.hearing.lastAnswer = now // silence counts from the start
	c.startLog(now)
	if self != nil {
		c.incarnation = 1
		r := Record{Node: *self, flags: c.ownFlags()}
		if r.flags != 0 {
			c.incarnation = max(1, c.p.FlaggedIncarnation)
		}
		m := c.table.insert(r.clone(), c.incarnation, now)
		c.self = m
		if first := c.signing.first; first != nil {
			c.incarnation, c.signing.first = first.entry.Incarnation, nil
			c.table.setIncarnation(m, c.incarnation)
			c.keepSigned(first)
		}
		c.notify(NoticeJoin, m, nil)
		c.trace(TraceEvent{Kind: TraceAlive})
		c.announce(now)
	}
	c.wakeForUser(now)
	if c.p.ProbeInterval > 0 {
		c.timers.Set(now, &c.probeTimer, now.Add(c.randomUpTo(c.p.ProbeInterval)))
	}
	if c.p.PushPullInterval > 0 {
		c.timers.Set(now, &c.pushPullTimer, now.Add(c.randomUpTo(c.p.PushPullInterval)+c.pushPullPause()))
	}
}

// Expire runs every timer that is due. An early or repeated call is harmless. After a
// late call the other members get the lost time back: see checkPause.
func (c *Core) Expire(now time.Time) {
	c.checkPause(now)
	c.announceSealing(now)
	c.endLoadIfOver(now)
	for it := c.timers.Pop(now); it != nil; it = c.timers.Pop(now) {
		switch what := it.Value.(type) {
		case round:
			c.runRound(now, it.At(), what)
		case *probe:
			c.continueProbe(now, what)
		case *relay:
			c.relayLate(now, what)
		case *userPing:
			c.endPing(what, Completion{})
		case *heartbeat:
			c.runHeartbeat(now, what)
		case *greeting:
			c.endGreeting(what)
		case *lastLook:
			c.lookLate(now, what)
		case *alarm:
			c.alarmDue(now, what)
		case *departure:
			c.departureDue(now, what)
		case *former:
			c.formerDue(now, what)
		case *claim:
			c.claimDue(now, what)
		case *inquiry:
			c.inquiryDue(now, what)
		case *member:
			c.suspicionExpired(now, what)
		case *flap:
			c.holdEnded(now, what)
		}
	}
	c.wakeForUser(now)
}

// round is a task that the core does again and again. It is the Value of the task's timer. For the Values of other
// timers see Expire.
type round uint8

const (
	roundProbe round = iota
	roundGossip
	roundLoad
	roundPushPull
	roundReap
	roundHeal
	roundCallOut
)

func (c *Core) runRound(now, due time.Time, r round) {
	switch r {
	case roundProbe:
		c.probeRound(now, due)
	case roundGossip:
		c.gossipRound(now)
	case roundLoad:
		c.loadRound(now)
	case roundPushPull:
		c.pushPullRound(now)
	case roundReap:
		c.reap(now)
	case roundHeal:
		c.healRound(now)
	case roundCallOut:
		c.callOutToNeighbours(now)
	}
}

// NextDeadline returns when Expire must be called next, or zero if no timer is set.
func (c *Core) NextDeadline() time.Time { return c.timers.Next() }

// Pending reports whether there are effects to take.
func (c *Core) Pending() bool { return !c.fx.empty() }

// Take puts the effects into fx, which must be empty. The next effects use fx's memory.
func (c *Core) Take(fx *Effects) { *c.fx, *fx = *fx, *c.fx }

// Collect makes the next inputs put their effects into fx, which must be empty, and returns
// where they were put before. The shell calls it before and after each step instead of Take,
// so that a quiet node keeps no memory for effects.
func (c *Core) Collect(fx *Effects) (before *Effects) {
	before, c.fx = c.fx, fx
	return before
}

// Self returns the record of this node, or nil if it was refused as a member.
func (c *Core) Self() *Node {
	if c.self == nil {
		return nil
	}
	return &c.self.node.Node
}

// Counts returns the number of members in each State.
func (c *Core) Counts() [4]int { return c.table.counts }

// Queued returns the number of members about which there is news to gossip.
func (c *Core) Queued() int { return c.gossip.len() }

// Health returns the health score of this node.
func (c *Core) Health() int { return c.health.score }

func (c *Core) adjustHealth(delta int) {
	if c.p.has(mechAwareness) && c.health.apply(delta) {
		c.trace(TraceEvent{Kind: TraceHealth, N: c.health.score})
	}
	if delta < 0 && c.health.score == 0 {
		c.hearing.pace.paused = false
	}
}

func (c *Core) trace(e TraceEvent) { c.fx.Trace = append(c.fx.Trace, e) }

// notify tells users about a change of m, unless m is hidden. was is the record that the
// change replaces, or nil if users do not see one.
func (c *Core) notify(kind NoticeKind, m *member, was *Record) {
	if !m.details().hidden {
		c.fx.Notices = append(c.fx.Notices, Notice{Kind: kind, Node: m.node, Was: was})
	}
}

func (c *Core) newTicket() Ticket {
	c.lastTicket++
	return c.lastTicket
}

func (c *Core) randomUpTo(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(c.rng.Int64N(int64(d)))
}

func maxTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}
