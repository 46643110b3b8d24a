package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Anybody can send a leave message in the name of a member. So this node passes a leave message on at
// once, but believes it a little later, and only after it has asked the member:
//
//	dead b, from b                            b has left
//	├──── ping b ─────────── ping b ──────────┤ two ack timeouts, a second at most
//	            alive b, newer ──► b stays
//
// Only a few nodes send the first ping. The others wait one gossipTick longer, and
// usually hear the refutation before they would ask. They do not ask an unheard member at all,
// because a non-member could invent members that leave, and make all nodes ping one address.
// For an exception see mayPingUnverified.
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

// leaveCheck verifies another member's leave message. It begins when that message arrives, and
// sends it back to the member with a ping; exitCheck may add a TCP ping. The member counts as left
// when it confirms the message, its process has ended or the time is up. A refutation ends the
// check too, and the member stays.
//
// If the refutation of a healthy member is lost or comes too late, the member is missing until
// gossip or a push/pull brings another copy.
type leaveCheck struct {
	acksOnly
	ping
	member     *member
	expires    time.Time
	listed     bool // it comes from another node's table
	extensions int  // how often extendDeadlines has moved expires; a process that keeps pausing must still believe the message
	exit       exitCheck

	gossipWaits bool // see passLeaveOn
}

// leaveCheckers is how many members, on average, ask at once. So the answers to a forged
// leave message cost the same in a cluster of any size. The exception is exitCheck, in which all members ask.
const leaveCheckers = 4

// maxLeaveCheckTime is how long a member can have to refute, besides the gossipTick. A process
// often ends at once, and the program should not see it for long after that.
const maxLeaveCheckTime = time.Second

// startLeaveCheck handles the leave message of m, which is alive or suspect here.
func (c *Core) startLeaveCheck(now time.Time, m *member, incarnation uint32, sender netip.AddrPort) {
	mustAsk := c.keyed(m) && !c.isVerified(now, m) // neither gossip nor leaveCheck.onTimer would tell m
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
		f.expires = f.expires.Add(c.gossipTick())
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
		c.acceptLeave(now, m)
		c.heal.Found(m.Name())
		c.introduceNewMembers(now, m)
	} else if c.keyed(m) {
		c.endLeaveCheck(m)
		c.trace(swim.TraceEvent{Kind: swim.TraceStays, Node: m.Name()})
		if sp := detailsOf(m).suspicion; sp != nil && sp.finalProbe == nil {
			c.setSuspicionTimer(now, m) // the suspicion may have waited for the leave check: see suspicionTimer.onTimer
		}
	} else {
		f.expediteGossip(c, now)
	}
}

// onTimer asks the member for the last time, or believes its leave message.
func (f *leaveCheck) onTimer(c *Core, now time.Time) {
	f.expediteGossip(c, now)
	if now.Before(f.exit.until) {
		f.checkExit(c, now)
		return
	}
	if now.Before(f.expires) {
		c.timers.Set(now, &f.timer, f.expires)
		if f.seq != 0 || c.isVerified(now, f.member) || c.mayPingUnverified(now, f.member) {
			f.ask(c)
		}
		return
	}
	c.acceptLeave(now, f.member)
}

// acceptLeave makes m left. If half of the members are gone, this may be a partition in which an attacker
// forges leave messages. So this node looks for m, unless m has answered that it has left. At least one side of each
// partition loses half of the members.
func (c *Core) acceptLeave(now time.Time, m *member) {
	f := detailsOf(m).leaveCheck
	c.endLeaveCheck(m)
	c.endSuspicion(m)
	fromTable := f != nil && f.listed
	if c.keyed(m) || fromTable {
		c.queueDead(now, m, m.Name())
	}
	c.markGone(now, m, swim.Left)
	if 2*c.table.Live() <= c.table.Len() && !detailsOf(m).unverified {
		c.startReconnect(now, m)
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

// A member of hashicorp/memberlist never confirms its leave message, and its process usually ends
// at once. Requests to it would fail for the whole wait of a leave check. So this node checks
// whether the process has ended, with pauses that double:
//
//	dead b, from b     6 ms                          12 ms
//	├── ping ──────────┼── no ack: ping and stream ──┤ no ack, and the port has refused: b has left
//
// Silence alone shortens nothing, because b may be paused. Nor does a refusal alone, because a firewall may reject streams.

// exitCheck is the part of a leave check that looks for the end of the member's process. It is zero
// if there is no check.
//
// If a firewall rejects TCP connections to the member, a forged leave message gives it little time.
// It must answer one of two pings within 12 ms in a LAN, or four round trips if that is longer.
// Otherwise it is removed until it refutes.
type exitCheck struct {
	began    time.Time
	until    time.Time // when the leave check asks for the last time
	answered bool      // since the last ping
	refused  bool
}

// mayRunHashicorp reports whether m announces nothing that hashicorp/memberlist lacks.
func mayRunHashicorp(m *member) bool { return m.Record().Flags == 0 }

// The first step of an exit check waits for at least 1/exitCheckDivisor of the ack timeout.
const exitCheckDivisor = 16

// startExitCheck begins the check, if it suits the member. The timer of f must be set.
// All members ask at the same moment, so the cluster must be small: see leaveDirect.
func (f *leaveCheck) startExitCheck(c *Core, now time.Time) {
	m := f.member
	suitsMember := mayRunHashicorp(m) && !f.listed && c.isVerified(now, m)
	if !suitsMember || c.table.Live() > leaveDirect {
		return
	}
	rtt := c.roundTripOf(m)
	first := now.Add(max(c.ackTimeout(m)/exitCheckDivisor, 2*rtt.Average(), rtt.Timeout()))
	if rtt.Mean == 0 || !first.Before(f.timer.At()) || !c.p.PingsOverStream(&m.Record().Node) {
		return
	}
	if f.seq == 0 {
		f.ask(c)
	}
	f.exit = exitCheck{began: now, until: f.timer.At()}
	c.timers.Set(now, &f.timer, first)
}

// checkExit believes the leave message, or asks again. All pings have one number, so that a late ack counts.
func (f *leaveCheck) checkExit(c *Core, now time.Time) {
	m := f.member
	e := &f.exit
	switch {
	case e.answered && f.stream != 0: // the member is slow, so its silence proves nothing
		c.timers.Set(now, &f.timer, e.until)
		return
	case e.refused:
		c.acceptLeave(now, m)
		return
	case !e.answered && f.stream == 0:
		f.stream = c.dial(now, swim.Dial{Kind: swim.DialPing, To: m.Endpoint(), Seq: f.seq, Deadline: e.until}, f)
	}
	e.answered = false
	c.sendWithPing(m, appendDead(c.fx.Buf, m, m.Name()), f.seq)
	c.timers.Set(now, &f.timer, now.Add(min(now.Sub(e.began), e.until.Sub(now))))
}

func (f *leaveCheck) onDialed(_ *Core, _ time.Time, result dialResult) {
	if result == dialRefused {
		f.exit.refused = true
	}
}

func (f *leaveCheck) count(w *waits, _ uint32) { w.leaveChecks++ }

// expediteGossip ends the wait that passLeaveOn has begun, because the member has not confirmed its
// leave message, and so may have told only a few.
func (f *leaveCheck) expediteGossip(c *Core, now time.Time) {
	if f.gossipWaits && mayRunHashicorp(f.member) {
		f.gossipWaits = false
		c.queueDead(now, f.member, f.member.Name())
	}
}
