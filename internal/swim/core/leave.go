package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// A leave message is a dead message that a member sends about itself. This file has both sides
// of it: how this node leaves, and when this node believes that another member leaves.

// Leave announces that this node leaves. The ticket completes when the leave message has been sent
// as often as the retransmit limit says, or when all members that sendLeave has told
// have answered.
//
// A node whose name belongs to another node sends no leave message: the others would take its leave message
// for that of the owner.
func (c *Core) Leave(now time.Time) swim.Ticket {
	if c.leaving {
		return 0
	}
	c.leaving = true
	c.heal.Stop()
	c.setHealTimer(now)
	c.heal.PlanSeeds(now)
	c.setHealTimer(now)
	c.endCrashChecks()
	c.wires.close(c.fx, func(*wireEnd) bool { return true })
	if c.self == nil {
		return 0
	}
	c.markGone(now, c.self, swim.Left)
	c.signing.afterSignature(c.fx, 0) // new metadata will not be signed any more
	if c.NameOwner() != nil {
		return 0
	}
	c.queueDead(now, c.self, c.p.Name)
	c.signing.leaveQueued, c.fx.Sign = c.p.Identity.On, c.p.Identity.On
	wait := c.awaitOwnUpdate()
	if wait != 0 && !c.signing.leaveQueued {
		c.sendLeave(now, wait)
	}
	return wait
}

// ownLeave is the wait for the members that were told directly that this node leaves.
type ownLeave struct {
	acksOnly
	wait       swim.Ticket
	sent       time.Time
	unanswered int  // pings
	heard      bool // one of them has been answered

	// See AwaitRemoval.
	removal    swim.Ticket
	questioned time.Time // when a packet last brought this node its own leave message
	listers    []*member // the members that may still list this node; nil if they are too many to track
}

// leaveTold is how many members are told directly that this node leaves. If all of them
// confirm it, the update reaches every member without further help from this node.
const leaveTold = 3

// sendLeave pings a few members with the message that this node leaves, because their acks
// show that it has arrived. A program often ends as soon as Leave returns, and then no member would repeat
// a message that the network has lost.
//
// If this node has only just joined, these members may not know it yet, and would ignore
// its leave message. So the packet first says that this node is alive, if there is room.
func (c *Core) sendLeave(now time.Time, wait swim.Ticket) {
	var told []*member
	lives := func(m *member) bool { return m != c.self && m.State() == swim.Alive }
	if c.p.Identity.On {
		// Members with a key come first, because v0.7.0 would pass the leave message on without its signature.
		told = slices.Clone(c.choose(leaveTold, func(m *member) bool { return lives(m) && c.keyed(m) }))
	}
	told = append(told, c.choose(leaveTold-len(told), func(m *member) bool { return lives(m) && !c.keyed(m) })...)
	if len(told) == 0 {
		return
	}
	c.ownLeave = &ownLeave{wait: wait, sent: now, unanswered: len(told)}
	for _, m := range told {
		c.ownLeave.tellLeave(c, m)
	}
	c.ownLeave.tellRest(c, told)
	c.own.announced = now
	c.planRepeat(now)
}

func (f *ownLeave) tellLeave(c *Core, m *member) {
	alive, dead := c.appendSelf(nil), c.appendLeave(nil)
	c.sendPing(&m.Record().Node, c.awaitAck(f))
	if len(alive)+len(dead)+2*wire.CompoundPartLen <= c.room() {
		c.fx.Attach(append(c.fx.Buf, alive...))
	}
	c.fx.Attach(append(c.fx.Buf, dead...))
}

// onAck handles the answer of a member that sendLeave has told.
func (f *ownLeave) onAck(c *Core, _ time.Time, in *swim.Message) {
	delete(c.awaited, in.Ack.SeqNo)
	c.rtt.Observe(in.Received.Sub(f.sent)) // for DeliveryTime, in a node that has not probed yet
	f.heard = true
	f.unanswered--
	if f.unanswered == 0 {
		c.fx.Completed = append(c.fx.Completed, swim.Completion{Ticket: f.wait, OK: true})
	}
}

// LeaveConfirmed reports whether all members that sendLeave has told have answered.
func (c *Core) LeaveConfirmed() bool { return c.ownLeave != nil && c.ownLeave.unanswered <= 0 }

// leaveUnheard reports whether nothing shows yet that the leave message has reached any member.
func (c *Core) leaveUnheard() bool {
	return c.ownLeave != nil && !c.ownLeave.heard && c.ownLeave.questioned.IsZero()
}

// UntilLastRepeat returns how long this node must run for its leave message to survive a short outage.
func (c *Core) UntilLastRepeat(now time.Time) time.Duration {
	if !c.leaveUnheard() || !c.rounds[roundRepeat].Scheduled() {
		return 0
	}
	return c.pacer.LastRepeat(c.own.announced).Sub(now)
}

// Anybody can send a leave message in the name of a member. So this node passes a leave message on at
// once, but believes it a little later, and only after it has asked the member:
//
//	dead b, from b                            b has left
//	├──── ping b ─────────── ping b ──────────┤ two ack timeouts, a second at most
//	            alive b, newer ──► b stays
//
// Only a few nodes send the first ping. The others wait one GossipInterval longer, and
// usually hear the refutation before they would ask. They do not ask an unheard member at all,
// because a non-member could invent members that leave, and make all nodes ping one address.
// For an exception see mayAskUnheard.
//
// An ack is no refutation, because a node that has left answers until its process ends. It
// says in the ack that it has left, and then the asker waits no longer. For a member
// of hashicorp/memberlist, which does not say so, see exitCheck.
//
// A member with a key signs its leave message: see signedLeave. A leave message without the signature may have come
// through v0.7.0. This node then asks the member as above, with two differences. An ack without Left shows that
// the member stays. And this node gossips the leave message only when it believes it.
//
// A leave message in another node's table may be that of a former process, and minutes old. This node gossips
// it only when it believes it, and gives the member the longest time. Otherwise a member that has restarted
// would have to refute at all nodes within two ack timeouts.
//
// A member that sends a leave message never counts as failed, even if its process ends at once:
// accusations of the same incarnation are ignored from now on.

// leaveCheck is another member's leave message that this node does not believe yet.
type leaveCheck struct {
	acksOnly
	ping
	member  *member
	expires time.Time
	listed  bool // it comes from another node's table
	putOff  int  // how often giveBack has moved expires; a process that keeps pausing must still believe the message
	exit    exitCheck

	gossipWaits bool // see passLeaveOn
}

// leaveCheckers is how many members, on average, ask at once. So the answers to a forged
// leave message cost the same in a cluster of any size. The exception is exitCheck, in which all members ask.
const leaveCheckers = 4

// maxLeaveCheckTime is how long a member can have to refute, besides the GossipInterval. A process
// often ends at once, and the program should not see it for long after that.
const maxLeaveCheckTime = time.Second

// hearLeave handles the leave message of m, which is alive or suspect here.
func (c *Core) hearLeave(now time.Time, m *member, incarnation uint32, sender netip.AddrPort) {
	mustAsk := c.keyed(m) && !c.heard(now, m) // neither gossip nor leaveCheck.onTimer would tell m
	if mustAsk && !c.mayAsk(now, m) {
		return
	}
	c.endLeaveCheck(m)
	// A second node that claims the name may be the one that leaves.
	if cl := c.claims.of(m); cl != nil && cl.alive.Incarnation <= incarnation {
		cl.forget(c)
	}
	c.endCrashCheck(m)
	c.table.SetIncarnation(m, incarnation)
	half := min(c.ackTimeout(m), c.p.ProbeTimeout/2, maxLeaveCheckTime/2)
	gossipWaits := false
	if c.merge.running {
		half = maxLeaveCheckTime / 2
	} else if !c.keyed(m) {
		gossipWaits = c.passLeaveOn(now, m, sender)
	}
	f := &leaveCheck{member: m, expires: now.Add(2 * half), listed: c.merge.running, gossipWaits: gossipWaits}
	f.timer.Value = f
	editDetails(m, func(r details) details { r.leaveCheck = f; return r })
	drawnToAsk := !mustAsk && c.rng.IntN(c.table.Live()) < leaveCheckers
	if mustAsk || (drawnToAsk && c.mayAsk(now, m)) {
		f.ask(c)
	} else {
		f.expires = f.expires.Add(c.p.GossipInterval)
	}
	c.timers.Set(now, &f.timer, f.expires.Add(-half))
	f.startExitCheck(c, now)
}

// ask sends the member its leave message with a ping, so that the ack can carry the
// refutation.
func (f *leaveCheck) ask(c *Core) {
	m := f.member
	c.begin(&f.ping, f)
	c.sendWithPing(m, appendDead(c.fx.Buf, m, m.Name()), f.seq)
}

// onAck believes the leave message if the ack confirms it.
func (f *leaveCheck) onAck(c *Core, now time.Time, in *swim.Message) {
	m := f.member
	f.exit.answered = true
	if in.Ack.Left {
		c.believeLeave(now, m)
		c.heal.Found(m.Name())
		c.introduceNewcomers(now, m)
	} else if c.keyed(m) {
		c.endLeaveCheck(m)
		c.trace(swim.TraceEvent{Kind: swim.TraceStays, Node: m.Name()})
		if sp := detailsOf(m).suspicion; sp != nil && sp.finalProbe == nil {
			c.awaitEnd(now, m) // the suspicion may have waited for the leave check: see suspicionTimer.onTimer
		}
	} else {
		f.hurryGossip(c, now)
	}
}

// onTimer asks the member for the last time, or believes its leave message.
func (f *leaveCheck) onTimer(c *Core, now time.Time) {
	f.hurryGossip(c, now)
	if now.Before(f.exit.until) {
		f.checkExit(c, now)
		return
	}
	if now.Before(f.expires) {
		c.timers.Set(now, &f.timer, f.expires)
		if f.seq != 0 || c.heard(now, f.member) || c.mayAskUnheard(now, f.member) {
			f.ask(c)
		}
		return
	}
	c.believeLeave(now, f.member)
}

// believeLeave makes m left. If half of the members are gone, this may be a partition in which an attacker
// forges leave messages. So this node looks for m, unless m has answered that it has left. At least one side of each
// partition loses half of the members.
func (c *Core) believeLeave(now time.Time, m *member) {
	f := detailsOf(m).leaveCheck
	c.endLeaveCheck(m)
	c.endSuspicion(m)
	fromTable := f != nil && f.listed
	if c.keyed(m) || fromTable {
		c.queueDead(now, m, m.Name())
	}
	c.markGone(now, m, swim.Left)
	if 2*c.table.Live() <= c.table.Len() && !detailsOf(m).unheard {
		c.seek(now, m)
	}
	c.nameIsFree(now, m)
}

// endLeaveCheck forgets m's leave message, and reports whether there was one.
func (c *Core) endLeaveCheck(m *member) bool {
	f := detailsOf(m).leaveCheck
	if f == nil {
		return false
	}
	c.end(&f.ping, f)
	editDetails(m, func(r details) details { r.leaveCheck = nil; return r })
	return true
}

// earlyLeave is the leave message of an unknown node. A node that leaves right after Join is often
// faster than the message that it has joined, and would be reported as failed.
type earlyLeave struct {
	rank        uint64 // stands for the name, which may be long
	incarnation uint32
	at          time.Time
}

// This node keeps the last maxEarlyLeaves, each for maxLeaveCheckTime.
const maxEarlyLeaves = 16

type earlyLeaves []earlyLeave

func (all *earlyLeaves) keep(now time.Time, d *wire.Dead) {
	g := earlyLeave{table.RankOf(string(d.Node)), d.Incarnation, now}
	kept := slices.DeleteFunc(*all, func(old earlyLeave) bool { return old.rank == g.rank })
	*all = append(kept[max(0, len(kept)+1-maxEarlyLeaves):], g)
}

// applyEarlyLeave handles the leave message of the newcomer m, if that has come first.
func (c *Core) applyEarlyLeave(now time.Time, m *member) {
	c.earlyLeaves = slices.DeleteFunc(c.earlyLeaves, func(g earlyLeave) bool { return now.Sub(g.at) > maxLeaveCheckTime })
	for _, g := range c.earlyLeaves {
		if g.rank == table.RankOf(m.Name()) {
			name := wire.Bytes(m.Name())
			c.handleDead(now, &wire.Dead{Incarnation: g.incarnation, Node: name, From: name})
		}
	}
}

func (f *leaveCheck) onDialed(_ *Core, _ time.Time, result dialResult) {
	if result == dialRefused {
		f.exit.refused = true
	}
}

func (f *leaveCheck) count(w *waits, _ uint32) { w.leaveChecks++ }

func (f *ownLeave) count(*waits, uint32) {}
