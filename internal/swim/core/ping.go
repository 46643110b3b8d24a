package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// pings numbers the pings of this node, and counts those that have a limit.
type pings struct {
	newSeq   func() uint32  // returns a random sequence number
	seq      uint32         // of the last ping
	lost     *reconnectPing // the last ping to a lost member, or nil
	lostSeq  uint32         // of that ping
	relaying int            // in flight for other members
	pinging  int            // in flight for calls of Memberlist.Ping
}

// ackHandler is a kind of ping. It gets the events for the sequence numbers that it awaits.
type ackHandler interface {
	// onAck handles an ack. The kinds that embed livenessCheck ignore in, and also take other
	// signs of life here, with nil.
	onAck(c *Core, now time.Time, in *swim.Message)
	// onNack handles a peer's message that its indirect ping has got no ack.
	onNack(c *Core, now time.Time, from swim.Endpoint)
	// onSendFailed handles a ping that never left this host.
	onSendFailed(c *Core, now time.Time, seq uint32)
	// count adds the ping to w if an invariant of Check depends on the pings of this kind.
	count(w *waits, seq uint32)
}

// acksOnly is embedded by the kinds of ping that ask for no nack, and that treat a ping which was
// not sent like one which was lost.
type acksOnly struct{}

func (acksOnly) onNack(*Core, time.Time, swim.Endpoint) {}
func (acksOnly) onSendFailed(*Core, time.Time, uint32)  {}

// pingOwner is a kind of ping that has a timer.
type pingOwner interface {
	ackHandler
	timerHandler
}

// awaitAck returns a sequence number for a ping, whose ack will go to h.
//
// The number is random, because an attacker who guessed it could answer for a member that has
// crashed. No other ping in flight has it, and it is not 0, which stands for no ping. The
// loop ends soon because far fewer pings are in flight than there are numbers.
//
// An ack counts whatever host it comes from: a member with several interfaces, or behind
// address translation, may answer from another address than the one that it announces.
func (c *Core) awaitAck(h ackHandler) (seq uint32) {
	for {
		c.pings.seq = c.pings.newSeq()
		if c.pings.seq != 0 && c.awaited[c.pings.seq] == nil {
			c.awaited[c.pings.seq] = h
			return c.pings.seq
		}
	}
}

// awaited holds the handler of each ping in flight, by its number: see awaitAck.
type awaited map[uint32]ackHandler

// forget forgets the ping with that number, unless another ping has the number by now.
func (a awaited) forget(seq uint32, h ackHandler) {
	if a[seq] == h {
		delete(a, seq)
	}
}

// ping is what most kinds of ping with a deadline have in common. The kind that embeds it is its owner.
type ping struct {
	seq    uint32                      // 0 until the first ping is sent
	stream swim.DialID                 // the last ping over a stream, or 0
	timer  deadline.Item[timerHandler] // its Value is the owner
}

// begin gives p a new number in place of its last one. owner gets the ack and the timer.
func (c *Core) begin(p *ping, owner pingOwner) {
	if p.seq != 0 {
		c.awaited.forget(p.seq, owner)
	}
	p.seq = c.awaitAck(owner)
	p.timer.Value = owner
}

// end forgets the number, the timer and the stream of p, so that its owner hears of none of them again.
func (c *Core) end(p *ping, owner pingOwner) {
	c.timers.Remove(&p.timer)
	c.awaited.forget(p.seq, owner)
	delete(c.dials, p.stream)
}

func (c *Core) handleAck(now time.Time, in *swim.Message) {
	m := &in.Ack
	received := in.Received
	if h := c.awaited[m.SeqNo]; h != nil {
		h.onAck(c, now, in)
		return
	}
	c.health.ObserveUnmatchedAck(received, m.SeqNo)
	c.pacer.ForwardAck(received, m.SeqNo)
	c.loss.Acked(now, m.SeqNo)
	if !m.Left {
		c.reconcile.Stale.Acked(m.SeqNo)
	}
}

func (c *Core) handleNack(now time.Time, from swim.Endpoint, m *wire.Nack) {
	c.loss.Nacked(m.SeqNo)
	if h := c.awaited[m.SeqNo]; h != nil {
		h.onNack(c, now, from)
	}
}

// SendFailed says that the ping with this sequence number never left this host, so that
// no ack will come.
func (c *Core) SendFailed(now time.Time, seq uint32) {
	if h := c.awaited[seq]; h != nil {
		h.onSendFailed(c, now, seq)
	}
}
