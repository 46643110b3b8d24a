package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// awaitAck returns a sequence number for a ping and remembers what the ping is for:
//
//	*probe     a probe, which may send several pings
//	*lastLook  the last ping before a member is declared dead
//	*alarm     pings to a member that may have crashed
//	*departure a ping to a member that is said to leave
//	*inquiry   a ping that asks a member for its signed record
//	*former    a ping to the former owner of a name
//	*rival     a ping to another node with this node's name
//	*relay     a ping on behalf of another member
//	*userPing  a ping that the program waits for
//	*heartbeat a ping to a watched member
//	*lostPing  a ping to a lost member
//	*greeting  a ping to a newcomer before it gets gossip
//	*goodbye   a ping which says that this node leaves
//
// The number is random, because an attacker who guessed it could answer for a member that has
// crashed. No other ping in flight has it, and it is not 0, which stands for no ping. The
// loop ends soon because far fewer pings are in flight than there are numbers.
//
// An ack counts whatever host it comes from: a member with several interfaces, or behind
// address translation, may answer from another address than the one that it announces.
func (c *Core) awaitAck(what any) (seq uint32) {
	for {
		c.seq = c.newSeq()
		if c.seq != 0 && c.awaited[c.seq] == nil {
			c.awaited[c.seq] = what
			return c.seq
		}
	}
}

// stopAwaiting forgets the ping with that number, unless another ping has the number by now.
func (c *Core) stopAwaiting(seq uint32, what any) {
	if c.awaited[seq] == what {
		delete(c.awaited, seq)
	}
}

func (c *Core) handleAck(now time.Time, in *Message) {
	m, received := &in.Ack, in.Received
	switch what := c.awaited[m.SeqNo].(type) {
	case nil:
		c.strayAck(received, m.SeqNo)
	case *probe:
		c.probeAcked(now, received, what, &in.From, m)
	case *lastLook:
		c.postpone(now, what)
	case *alarm:
		c.alarmAnswered(now, what)
	case *departure:
		c.leaverAnswered(now, what.member, m.Left)
	case *inquiry:
		c.inquiryAnswered(now, what, in)
	case *former:
		c.stopAwaiting(m.SeqNo, what)
		c.formerAnswered(now, what)
	case *rival:
		c.stopAwaiting(m.SeqNo, what)
		c.rivalAnswered()
	case *relay:
		c.endRelay(what)
		c.reply(what.to, what.gossip, wire.Ack{SeqNo: what.seq}.Append(c.fx.buf))
	case *userPing:
		c.endPing(what, Completion{OK: true, RTT: received.Sub(what.sent), Key: in.Key, Got: string(m.Got)})
	case *heartbeat:
		c.heartbeatAcked(now, received, what, m.SeqNo)
	case *lostPing:
		delete(c.awaited, m.SeqNo)
		c.lostMemberAnswered(now, what.to)
	case *greeting:
		c.endGreeting(what)
		c.answeredUs(what.member)
	case *goodbye:
		delete(c.awaited, m.SeqNo)
		c.goodbyeAnswered(what)
	}
}

// SendFailed says that the ping with this sequence number never left this host, so that
// no ack will come. A probe goes on with its helpers: their answers show whether the
// target or this node's network is at fault.
func (c *Core) SendFailed(now time.Time, seq uint32) {
	switch what := c.awaited[seq].(type) {
	case *probe:
		what.notSent = what.notSent || seq == what.seq
		if !what.indirect {
			c.askHelpers(now, what)
		}
	case *userPing:
		c.endPing(what, Completion{})
	}
}
