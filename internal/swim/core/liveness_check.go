package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// livenessCheck pings one member directly over UDP and TCP. An answer to any of its pings ends the
// check. finalProbe, deathCheck and crashCheck embed it; they differ in when they ping and in what
// they conclude.
type livenessCheck struct {
	ping    // all pings share one sequence number; the timer is for the next ping
	member  *member
	began   time.Time
	timeout time.Duration // the member's ack timeout at the start
}

// start sends the first ping. owner is the check that embeds l, and gets the acks and the timer.
// crashed says that this node or another has lost an idle TCP connection to m.
func (l *livenessCheck) start(c *Core, now time.Time, m *member, owner pingOwner, crashed bool) {
	*l = livenessCheck{member: m, began: now, timeout: c.ackTimeout(m)}
	if crashed {
		l.timeout = c.baseAckTimeout(m)
	}
	l.timeout = max(l.timeout, c.slowestAck(m))
	c.begin(&l.ping, owner)
	c.pingSuspect(m, l.seq)
}

// earlyStream returns how long a check that expects a crash waits for a UDP ack before it sends a
// TCP ping: 6 ms in a LAN. That is long enough for an alive member to answer, so it usually gets no
// TCP ping.
func (l *livenessCheck) earlyStream(c *Core) time.Duration {
	return min(l.timeout/2, max(l.timeout/16, 2*c.roundTripOf(l.member).Average()))
}

// pingOverStream pings the member over TCP, unless the previous TCP ping is still in progress.
func (l *livenessCheck) pingOverStream(c *Core, now time.Time, deadline time.Time, owner dialHandler) {
	if c.p.PingsOverStream(&l.member.Record().Node) && c.dials[l.stream] == nil {
		l.stream = c.dial(now, swim.Dial{Kind: swim.DialPing, To: l.member.Endpoint(), Seq: l.seq, Deadline: deadline}, owner)
	}
}

// pingSuspect pings m. If m is suspect, the packet also carries the suspect or dead message, so
// that m can refute.
func (c *Core) pingSuspect(m *member, seq uint32) {
	switch sp := detailsOf(m).suspicion; {
	case sp == nil:
		c.sendPing(&m.Record().Node, seq)
	case sp.declaredDead:
		c.sendWithPing(m, appendDead(c.fx.Buf, m, sp.declaredBy), seq)
	default:
		c.sendWithPing(m, appendSuspect(c.fx.Buf, m, c.p.Name), seq)
	}
}
