package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// deathCheck finds out whether this node has missed the dead message about a suspect. No other
// member would confirm that suspicion, so it would last for the longest timeout.
//
// The check begins when a push/pull shows that the suspect is gone from another node's list. That
// list may be wrong, as after a partition, so the suspect first gets a ProbeTimeout to refute. Then
// the check sends a ping, indirect pings and a TCP ping. Any answer ends it. Without one, this node
// accuses the suspect in gossip, as after a failed probe, and the suspicion has the shortest
// timeout. If the port has refused the connection, it only lasts for RestartTolerance.
type deathCheck struct {
	acksOnly
	livenessCheck
	refused bool
}

// checksPerTimeout spreads the checks of one push/pull, so that they do not fill a socket's buffer.
const checksPerTimeout = 100

// deadByMerge is suspectByMerge for a member that is gone from the other list. It begins the check.
func (c *Core) deadByMerge(now time.Time, m *member, incarnation uint32) {
	c.suspectByMerge(now, m, incarnation)
	sp := detailsOf(m).suspicion
	if sp == nil || incarnation < m.Incarnation() || !c.p.Has(swim.MechChecksum) {
		return
	}
	if sp.check != nil || sp.finalProbe != nil || !sp.notAfter.IsZero() {
		return
	}
	d := &deathCheck{livenessCheck: livenessCheck{member: m}}
	sp.check, d.timer.Value = d, d
	delay := c.p.ProbeTimeout / checksPerTimeout * time.Duration(c.table.Count(swim.Suspect)-1)
	c.timers.Set(now, &d.timer, now.Add(c.p.ProbeTimeout+delay))
}

// onTimer sends the pings or, after them, shortens the suspicion.
func (d *deathCheck) onTimer(c *Core, now time.Time) {
	m, sp := d.member, detailsOf(d.member).suspicion
	switch {
	case sp.finalProbe != nil || c.health.Overloaded() || c.health.Isolated():
		d.end(c)
	case d.seq == 0:
		d.send(c, now)
	default:
		d.end(c)
		sp.notAfter = sp.start.Add(c.p.ShortestSuspicion(c.table.Len()))
		if d.refused {
			sp.notAfter = swim.MaxTime(now, sp.start.Add(c.p.RestartTolerance))
		}
		c.suspect(now, m, suspectMsg{incarnation: m.Incarnation(), from: c.p.Name})
		c.setSuspicionTimer(now, m)
	}
}

func (d *deathCheck) send(c *Core, now time.Time) {
	m := d.member
	verified := c.isVerified(now, m)
	if !verified && !c.mayAsk(now, m) { // an invented member may have the address of a third party
		d.end(c)
		return
	}
	d.start(c, now, m, d, false)
	end := now.Add(max(c.p.ProbeTimeout, d.timeout))
	c.timers.Set(now, &d.timer, end)
	d.pingOverStream(c, now, end, d)
	if !verified {
		return
	}
	eligible := func(h *member) bool { return c.isUsablePeer(now, h) }
	for _, h := range c.table.Pick(c.p.IndirectChecks, c.rng, eligible) {
		c.sendTo(h, c.appendIndirectPing(c.fx.Buf, d.seq, &m.Record().Node, false))
	}
}

func (d *deathCheck) onAck(c *Core, now time.Time, _ *swim.Message) {
	d.end(c)
	c.suspectAnswered(now, d.member)
	c.verifyByAck(d.member)
}

func (d *deathCheck) end(c *Core) {
	c.end(&d.ping, d)
	detailsOf(d.member).suspicion.check = nil
}

func (d *deathCheck) onDialed(c *Core, now time.Time, result dialResult) {
	switch result {
	case dialOK:
		d.onAck(c, now, nil)
	case dialRefused:
		d.refused = true
	}
}

func (d *deathCheck) count(*waits, uint32) {}
