package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/watch"
	"github.com/swimguard/memberlist/internal/wire"
)

// Handle handles a message from another node.
func (c *Core) Handle(now time.Time, m *swim.Message) {
	c.noteReception(now)
	switch m.Type {
	case wire.TypePing:
		ack := len(c.fx.Datagrams)
		c.handlePing(now, &m.From, &m.Ping, m.AckPayload)
		if m.Sealing != swim.SealAny && ack < len(c.fx.Datagrams) {
			c.fx.Datagrams[ack].Sealing = m.Sealing
		}
	case wire.TypeIndirectPing:
		c.handleIndirectPing(now, &m.From, &m.IndirectPing)
	case wire.TypeAck:
		c.noteForgotten(now, &m.Ack)
		c.handleAck(now, m)
	case wire.TypeNack:
		c.handleNack(now, m.From, &m.Nack)
	case wire.TypeAlive:
		c.handleGossip(now, &m.From, &m.Alive)
		c.heardFrom(now, &m.From, m.Alive.Node)
	case wire.TypeSuspect:
		c.handleSuspect(now, &m.Suspect)
	case wire.TypeDead:
		c.handleDeadFrom(now, &m.Dead, m.From.Addr)
		c.askIfDirect(now, &m.From, &m.Dead)
	case wire.TypeShortAlive:
		if m.Request.Wanted != 0 {
			c.handleRequest(now, &m.Request)
		} else {
			c.handleOffer(now, m.From.Addr, &m.Offer)
		}
	default:
		c.dropped(reason.Malformed)
	}
}

// pings numbers the pings of this node, and counts those that have a limit.
type pings struct {
	newSeq   func() uint32 // returns a random sequence number
	seq      uint32        // of the last ping
	lostSeq  uint32        // of the last ping to a lost member
	relaying int           // in flight for other members
	pinging  int           // in flight for calls of Memberlist.Ping
}

// awaitAck returns a sequence number for a ping and remembers what the ping is for:
//
//	*probe     a probe, which may send several pings
//	*lastLook  the last ping before a member is declared dead
//	*deathCheck pings to a member that is gone from the list of another node
//	*alarm     pings to a member that may have crashed
//	*departure a ping to a member that is said to leave
//	*inquiry   a ping that asks a member for its signed record
//	*former    a ping to the former owner of a name
//	*rival     a ping to another node with this node's name
//	*relay     a ping on behalf of another member
//	*userPing  a ping that the program waits for
//	*watch.Heartbeat a ping to a watched member
//	*lostPing  a ping to a lost member
//	*greeting  a ping to a newcomer before it gets gossip
//	*ownLeave  a ping which says that this node leaves
//
// The number is random, because an attacker who guessed it could answer for a member that has
// crashed. No other ping in flight has it, and it is not 0, which stands for no ping. The
// loop ends soon because far fewer pings are in flight than there are numbers.
//
// An ack counts whatever host it comes from: a member with several interfaces, or behind
// address translation, may answer from another address than the one that it announces.
func (c *Core) awaitAck(what any) (seq uint32) {
	for {
		c.pings.seq = c.pings.newSeq()
		if c.pings.seq != 0 && c.awaited[c.pings.seq] == nil {
			c.awaited[c.pings.seq] = what
			return c.pings.seq
		}
	}
}

// awaited holds what each ping in flight is for, by its number: see awaitAck.
type awaited map[uint32]any

// forget forgets the ping with that number, unless another ping has the number by now.
func (a awaited) forget(seq uint32, what any) {
	if a[seq] == what {
		delete(a, seq)
	}
}

// ping is what the kinds of ping with a deadline have in common. Each of them embeds it, and is its owner.
type ping struct {
	seq    uint32             // 0 until the first ping is sent
	stream swim.DialID        // the last ping over a stream, or 0
	timer  deadline.Item[any] // its Value is the owner
}

// begin gives p a new number in place of its last one. owner gets the ack and the timer.
func (c *Core) begin(p *ping, owner any) {
	if p.seq != 0 {
		c.awaited.forget(p.seq, owner)
	}
	p.seq, p.timer.Value = c.awaitAck(owner), owner
}

// end forgets the number, the timer and the stream of p, so that its owner hears of none of them again.
func (c *Core) end(p *ping) {
	c.timers.Remove(&p.timer)
	c.awaited.forget(p.seq, p.timer.Value)
	delete(c.dials, p.stream)
}

func (c *Core) handleAck(now time.Time, in *swim.Message) {
	m, received := &in.Ack, in.Received
	switch what := c.awaited[m.SeqNo].(type) {
	case nil:
		c.health.StrayAck(received, m.SeqNo)
		c.pacer.LaneAck(received, m.SeqNo)
		c.loss.Acked(now, m.SeqNo)
		if !m.Left {
			c.reconcile.Stale.Acked(m.SeqNo)
		}
	case *probe:
		c.probeAcked(now, received, what, &in.From, m)
		if m.Difference != 0 {
			c.repairList(now, what.member, m.Difference)
		}
	case *lastLook:
		c.postpone(now, what)
	case *deathCheck:
		what.answered(c, now)
	case *alarm:
		c.alarmAnswered(now, what)
	case *departure:
		c.leaverAnswered(now, what.member, m.Left)
	case *inquiry:
		c.inquiryAnswered(now, what, in)
	case *former:
		c.awaited.forget(m.SeqNo, what)
		c.formerAnswered(now, what)
	case *rival:
		c.awaited.forget(m.SeqNo, what)
		c.rivalAnswered()
	case *relay:
		c.endRelay(what)
		c.reply(what.to, what.gossip, wire.Ack{SeqNo: what.theirSeq}.Append(c.fx.Buf))
	case *userPing:
		c.endPing(what, swim.Completion{OK: true, RTT: received.Sub(what.sent), Key: in.Key, Got: string(m.Got)})
	case *watch.Heartbeat:
		c.awaited.forgetPings(what, what.Acked(now, received, m.SeqNo, &c.fx.Watches))
	case *lostPing:
		delete(c.awaited, m.SeqNo)
		c.heal.Answered(now, what.sent, what.name)
		c.healRound(now)
	case *greeting:
		c.end(&what.ping)
		c.answeredUs(what.member)
	case *ownLeave:
		delete(c.awaited, m.SeqNo)
		c.rtt.Observe(received.Sub(what.sent)) // for DeliveryTime, in a node that has not probed yet
		what.answered(c.fx)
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
		c.endPing(what, swim.Completion{})
	}
}
