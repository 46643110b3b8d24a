package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// reachabilityCheck tests whether a new member's address is real before this node gossips to it. It
// sends one ping in place of the first gossip packet. If the ack arrives within ProbeTimeout, the
// gossip follows.
type reachabilityCheck struct {
	acksOnly
	ping
	member *member
}

// checkReachability pings m to test whether its address is real. It returns false without a ping if
// m was tested before, or is suspect and gets pings anyway.
func (c *Core) checkReachability(now time.Time, m *member) bool {
	if m.State() != swim.Alive || keptDetails(m).pinged {
		return false
	}
	editDetails(m, func(r details) details { r.pinged = true; return r })
	g := &reachabilityCheck{member: m}
	c.begin(&g.ping, g)
	c.timers.Set(now, &g.timer, now.Add(c.p.ProbeTimeout))
	// Ask for no ack payload (Bare): the member has just joined, so its PingDelegate may not be
	// ready.
	c.sendTo(m, c.appendSourced(c.fx.Buf, &wire.Ping{SeqNo: g.seq, Node: wire.Bytes(m.Name()), Bare: true}))
	return true
}

func (g *reachabilityCheck) onAck(c *Core, _ time.Time, _ *swim.Message) {
	c.end(&g.ping, g)
	c.verifyByAck(g.member)
}

func (g *reachabilityCheck) onTimer(c *Core, _ time.Time) { c.end(&g.ping, g) }

func (g *reachabilityCheck) count(w *waits, _ uint32) { w.reachabilityChecks++ }
