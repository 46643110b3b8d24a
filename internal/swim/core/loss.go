package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/loss"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file carries out the decisions of package loss, which hides members that lose most of their
// packets. Such a member still refutes often enough to stay listed, but is of little use to the
// program.

// countLoss tells package loss how a probe has ended.
func (c *Core) countLoss(now time.Time, p *probe, result probelog.Result) {
	how := loss.NoAnswer
	switch result {
	case probelog.First:
		how = loss.FirstPing
	case probelog.Again, probelog.Helper:
		how = loss.LaterPing
	case probelog.Stream:
		how = loss.OnlyStream
	}
	if !detailsOf(p.member).unverified {
		c.loss.Probed(now, p.sent, p.member, how)
		c.setLossTimer(now)
	}
}

// handleLossReport handles a ping that carries a report about a member's packet loss.
func (c *Core) handleLossReport(now time.Time, from *swim.Endpoint, ping *wire.Ping) {
	var sender swim.Endpoint
	if c.replyTo(&sender, from, ping.SourceAddr, ping.SourcePort, ping.SourceNode) == nil {
		c.dropped(reason.UnknownParties)
		return
	}
	r, ok := wire.DecodeLossReport(ping.Loss, swim.MaxNameLen)
	if !ok {
		c.dropped(reason.Malformed)
		return
	}
	m := c.table.Named(r.Node)
	// Ignore a report about a member that is unknown, has left, or is unverified and may have a
	// third party's address.
	if m == nil || m.State() == swim.Left || !c.isVerified(now, m) {
		c.dropped(reason.UnknownParties)
		return
	}
	if !c.loss.Reported(now, m, r) {
		c.dropped(reason.BadAccusation)
	}
	c.setLossTimer(now)
}

func (c *Core) setLossTimer(now time.Time) {
	if next := c.loss.Next(); !next.IsZero() {
		c.timers.Set(now, &c.rounds[roundLoss], next)
	}
}

func (c *Core) lossRound(now time.Time) {
	if c.leaving {
		return
	}
	if c.health.Overloaded() {
		c.loss.Distrust()
	}
	for _, a := range c.loss.Run(now) {
		m := c.table.Named(a.Report.Node)
		switch a.Kind {
		case loss.Ping:
			c.sendTo(m, c.appendReport(wire.Ping{SeqNo: a.Seq, Bare: true}, m, a.Report))
		case loss.PingIndirectly:
			c.sendTo(c.table.Named(a.Via), c.appendIndirectPing(c.fx.Buf, a.Seq, &m.Record().Node, true))
		case loss.PingOverStream:
			c.dial(now, swim.Dial{Kind: swim.DialPing, To: m.Endpoint(), Seq: a.Seq, Deadline: a.Deadline}, lossPing(a.Seq))
		case loss.SendReport:
			other := func(o *member) bool { return o != m && c.isVisiblePeer(now, o) }
			for _, to := range c.table.Pick(c.pacer.TransmitLimit(), c.rng, other) {
				c.sendTo(to, c.appendReport(wire.Ping{Bare: true}, to, a.Report))
			}
		case loss.Hide:
			c.hideLossy(now, m, a.Report)
		case loss.Show:
			c.trace(swim.TraceEvent{Kind: swim.TraceLossEnded, Node: m.Name()})
			c.showRecovered(now, m)
		case loss.Release:
			c.showRecovered(now, m)
		}
	}
	c.setLossTimer(now)
}

// appendReport appends a ping for the given member to c.fx.Buf. The ping carries the loss report r,
// unless r is zero or does not fit into the packet.
func (c *Core) appendReport(ping wire.Ping, to *member, r wire.LossReport) []byte {
	ping.Node = wire.Bytes(to.Name())
	if r.By != "" {
		ping.Loss = r.Encode()
		if buf := c.appendSourced(c.fx.Buf, &ping); len(buf)-len(c.fx.Buf)+wire.CompoundPartLen <= c.p.PacketRoom {
			return buf
		}
		ping.Loss = nil
	}
	return c.appendSourced(c.fx.Buf, &ping)
}

func (c *Core) isVisiblePeer(now time.Time, m *member) bool {
	return c.isUsablePeer(now, m) && !detailsOf(m).hidden
}

func (c *Core) isLossy(m *member) bool { return c.loss.Holds(m.Name()) }

func (c *Core) hideLossy(now time.Time, m *member, r wire.LossReport) {
	c.trace(swim.TraceEvent{Kind: swim.TraceLossy, Node: r.Node, From: r.By, N: r.Percent})
	c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceLossy, From: r.By, N: r.Percent})
	if !m.Gone() {
		c.notifyLeave(now, m, asDead(m.Record()), m.Record())
		editDetails(m, func(r details) details { r.hidden = true; return r })
	}
}

func (c *Core) showRecovered(now time.Time, m *member) {
	if c.awaitsAnswer(m) { // false if m is gone, or still hidden for failing too often
		c.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceShown})
		c.show(m)
	}
}
