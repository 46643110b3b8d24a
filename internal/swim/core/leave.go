package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// A leave message is a dead message that a member sends about itself. ownLeave delivers this node's
// leave message, and leaveCheck verifies those of other members.

// Leave announces that this node leaves. The ticket completes when gossip of the leave message
// reaches the retransmit limit, or when all members that got the message in a ping have answered.
//
// If another node has taken this node's name, no leave message is sent, because the members would
// remove that other node.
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
	c.wires.close(c.fx, func(*idleConn) bool { return true })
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

// LeaveConfirmed reports whether all members that got this node's leave message in a ping have
// answered.
func (c *Core) LeaveConfirmed() bool { return c.ownLeave != nil && c.ownLeave.unanswered <= 0 }

// leaveUnconfirmed reports whether there is no sign yet that any member has received this node's
// leave message.
func (c *Core) leaveUnconfirmed() bool {
	return c.ownLeave != nil && !c.ownLeave.acked && c.ownLeave.questioned.IsZero()
}

// UntilLastRepeat returns how long this node must keep running to repeat its leave message for the
// last time. The repeats get the message through after a short outage. If no member answers, Leave
// therefore takes about 1.3 s with the LAN defaults.
func (c *Core) UntilLastRepeat(now time.Time) time.Duration {
	if !c.leaveUnconfirmed() || !c.rounds[roundRepeat].Scheduled() {
		return 0
	}
	return c.pacer.LastRepeat(c.own.announced).Sub(now)
}

// earlyLeave is the leave message of a node that is not known yet. If a node leaves right after
// Join, its leave message often overtakes its alive message. Without this record, the node would be
// listed and later reported as failed.
type earlyLeave struct {
	rank        uint64 // hash of the name, which may be long
	incarnation uint32
	at          time.Time
}

// This node keeps up to maxEarlyLeaves leave messages of nodes that it does not know yet, each for
// maxLeaveCheckTime.
const maxEarlyLeaves = 16

type earlyLeaves []earlyLeave

func (all *earlyLeaves) keep(now time.Time, d *wire.Dead) {
	g := earlyLeave{table.RankOf(string(d.Node)), d.Incarnation, now}
	kept := slices.DeleteFunc(*all, func(old earlyLeave) bool { return old.rank == g.rank })
	*all = append(kept[max(0, len(kept)+1-maxEarlyLeaves):], g)
}

// applyEarlyLeave applies the leave message of the new member m, if that arrived before m's alive
// message.
func (c *Core) applyEarlyLeave(now time.Time, m *member) {
	c.earlyLeaves = slices.DeleteFunc(c.earlyLeaves, func(g earlyLeave) bool { return now.Sub(g.at) > maxLeaveCheckTime })
	for _, g := range c.earlyLeaves {
		if g.rank == table.RankOf(m.Name()) {
			name := wire.Bytes(m.Name())
			c.handleDead(now, &wire.Dead{Incarnation: g.incarnation, Node: name, From: name})
		}
	}
}
