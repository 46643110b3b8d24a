package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// look asks one member directly whether it lives, with pings in packets and over streams. An
// answer to any of them ends the look. A lastLook and an alarm are looks: they differ in when
// they ping, and in what they conclude.
type look struct {
	member  *member
	seq     uint32 // of all its pings
	began   time.Time
	timeout time.Duration      // the member's ack timeout at that time
	stream  DialID             // the last one, or 0
	timer   deadline.Item[any] // when to try again; its Value is the *lastLook or *alarm
}

// startLook sends the first ping. owner contains l, and gets its acks, streams and timer.
// crashed says that a wire to m has broken, here or at a witness.
func (c *Core) startLook(now time.Time, l *look, m *member, owner any, crashed bool) {
	*l = look{member: m, seq: c.awaitAck(owner), began: now, timeout: c.ackTimeout(m)}
	if crashed {
		l.timeout = c.usualAckTimeout(m)
	}
	l.timer.Value = owner
	c.pingAccused(m, l.seq)
}

// pingAccused pings m. If m is suspect, the ping carries the accusation or the verdict.
func (c *Core) pingAccused(m *member, seq uint32) {
	switch sp := m.details().suspicion; {
	case sp == nil:
		c.sendPing(&m.node.Node, seq)
	case sp.declaredDead:
		c.sendWithPing(m, m.appendDead(c.fx.buf, sp.declaredBy), seq)
	default:
		c.sendWithPing(m, c.appendSuspect(c.fx.buf, m), seq)
	}
}

// earlyStream returns how long a look that expects a crash waits for an ack before it tries a
// stream: 6 ms in a local network. So a living member usually gets no stream.
func (c *Core) earlyStream(l *look) time.Duration {
	return min(l.timeout/2, max(l.timeout/16, 2*c.roundTripOf(l.member).average()))
}

// lookOverStream pings the member over a stream, unless the last one is still under way.
func (c *Core) lookOverStream(now time.Time, l *look, deadline time.Time) {
	if c.streamPings(&l.member.node.Node) && c.dials[l.stream] == nil {
		l.stream = c.dial(now, Dial{Kind: DialPing, To: l.member.endpoint(), Seq: l.seq, Deadline: deadline}, l.timer.Value)
	}
}

func (c *Core) endLook(l *look) {
	c.timers.Remove(&l.timer)
	delete(c.awaited, l.seq)
	delete(c.dials, l.stream)
}
