package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// deathCheck shortens a suspicion if this node has missed the suspect's dead message. The other
// members no longer probe the suspect, so nobody would confirm the suspicion, and it would last for
// the maximum timeout.
//
// The check begins when a push/pull shows that another node lists the suspect as dead. That list
// may be wrong, for example after a partition, so the suspect first gets one ProbeTimeout to
// refute. Then the check sends a ping, indirect pings and a TCP ping. Any answer ends the check.
// Without an answer, this node gossips a suspect message, and the suspicion gets the minimum
// timeout. If the port has refused the connection, the suspicion lasts only for RestartTolerance.
type deathCheck struct {
	acksOnly
	livenessCheck
	refused bool
}

// One push/pull can show many members as dead, and each is then pinged. At most checksPerTimeout of
// these checks start per ProbeTimeout, so that their packets do not fill a socket buffer.
const checksPerTimeout = 100

// deadByMerge handles a push/pull entry that lists m as dead. The entry may be wrong, so this node
// only suspects m, and schedules pings to it (deathCheck).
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

// onTimer pings the suspect on its first call. A second call means that no answer came, and
// shortens the suspicion. The check is abandoned if this node is overloaded or receives nothing.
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
	if !verified && !c.mayAsk(now, m) { // a forged member may have a third party's address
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
