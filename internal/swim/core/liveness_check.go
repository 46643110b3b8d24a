package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// livenessCheck asks one member directly whether it is alive, with pings over UDP and TCP. An
// answer to any of them ends the check. finalProbe, deathCheck and crashCheck embed it: they differ
// in when they ping, and in what they conclude.
type livenessCheck struct {
	ping    // all its pings have one number, and the timer says when to try again
	member  *member
	began   time.Time
	timeout time.Duration // the member's ack timeout at that time
}

// start sends the first ping. owner contains l, and gets its acks and timer.
// crashed says that a wire to m has broken, here or at a witness.
func (l *livenessCheck) start(c *Core, now time.Time, m *member, owner pingOwner, crashed bool) {
	*l = livenessCheck{member: m, began: now, timeout: c.ackTimeout(m)}
	if crashed {
		l.timeout = c.baseAckTimeout(m)
	}
	l.timeout = max(l.timeout, c.slowestAck(m))
	c.begin(&l.ping, owner)
	c.pingSuspect(m, l.seq)
}

// earlyStream returns how long a check that expects a crash waits for an ack before it tries a
// stream: 6 ms in a local network. So a living member usually gets no stream.
func (l *livenessCheck) earlyStream(c *Core) time.Duration {
	return min(l.timeout/2, max(l.timeout/16, 2*c.roundTripOf(l.member).Average()))
}

// pingOverStream pings the member over a stream, unless the last one is still under way.
func (l *livenessCheck) pingOverStream(c *Core, now time.Time, deadline time.Time, owner dialHandler) {
	if c.p.PingsOverStream(&l.member.Record().Node) && c.dials[l.stream] == nil {
		l.stream = c.dial(now, swim.Dial{Kind: swim.DialPing, To: l.member.Endpoint(), Seq: l.seq, Deadline: deadline}, owner)
	}
}

// pingSuspect pings m. If m is suspect, the ping carries the accusation or the verdict.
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
