package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The shell does all encryption ("sealing"). This file answers the questions of encryption version
// 2 that need the member list: which members have asked for that version, and how to answer a
// packet that may be a replay.

// ChooseSealings selects encryption version 2 for the pending datagrams to members that have asked
// for it.
func (c *Core) ChooseSealings() {
	for i := range c.fx.Datagrams {
		d := &c.fx.Datagrams[i]
		if d.Sealing != swim.SealAny {
			continue
		}
		if m := c.table.Named(d.To.Name); m != nil && !m.Gone() && m.Record().Seal2() {
			d.Sealing = swim.SealNew
		}
	}
}

// SealingFor returns the encryption version to use for a node. A member gets version 2 if it has
// asked for it. An unknown node gets version 2 once all members have asked for it, because it may
// then reject version 1.
func (c *Core) SealingFor(to swim.Endpoint) swim.Sealing {
	asked := c.table.All()
	if m := c.table.Named(to.Name); m != nil && !m.Gone() {
		asked = []*member{m}
	} else if c.table.Live() < 2 {
		return swim.SealOld
	}
	for _, m := range asked {
		if !m.Gone() && !m.Record().Seal2() {
			return swim.SealOld
		}
	}
	return swim.SealNew
}

// A member that pings in encryption version 1 may not know that this node reads version 2, so the
// ack carries this node's alive message. That happens at most once per sealingHintInterval, because
// the ping may be a replay and the answer is much longer.
const sealingHintInterval = 100 * time.Millisecond

// HandleUnproven handles a ping or an ack that may be a replay, and returns where its sender can be
// reached. A ping gets an ack, but changes no state. An ack in encryption version 2 is accepted if
// this node waits for its sequence number, which is random. m.Dead is set if the sender's leave
// message follows the ping.
func (c *Core) HandleUnproven(now time.Time, m *swim.Message) (sender swim.Endpoint) {
	ackWithoutRecord := m.Type == wire.TypeAck && m.Ack.Alive == nil
	if ackWithoutRecord && m.Sealing == swim.SealNew && c.awaited[m.Ack.SeqNo] != nil {
		c.Handle(now, m)
	}
	ping := &m.Ping
	if m.Type != wire.TypePing {
		return m.From
	}
	forAnotherNode := len(ping.Node) > 0 && string(ping.Node) != c.p.Name
	if forAnotherNode {
		return m.From
	}
	member := c.replyTo(&sender, &m.From, ping.SourceAddr, ping.SourcePort, ping.SourceNode)
	if len(ping.Want) > 0 || ping.Ask {
		return sender // no ack: an empty one would mean "no probe log" or "no key"
	}
	if len(m.Dead.Node) > 0 {
		// Send no ack. The leaving sender would assume that its leave message was applied, and exit
		// before it has proved that the message is no replay.
		return sender
	}
	c.fx.Send(sender, wire.Ack{SeqNo: ping.SeqNo, Left: c.leaving}.Append(c.fx.Buf)).Sealing = m.Sealing
	memberSealsOld := m.Sealing == swim.SealOld && member != nil
	maySendRecord := c.self != nil && !c.leaving && now.Sub(c.own.sealingHintAt) >= sealingHintInterval
	if memberSealsOld && maySendRecord {
		c.own.sealingHintAt = now
		c.attachOrSend(member, c.appendSelf(c.fx.Buf)) // tell it that this node reads version 2
	}
	return sender
}

// IsTimeless reports whether the message is harmless even as a replay, when members sign their
// updates. Two kinds are: a member's newer signed alive message, and a suspect or dead message that
// this node has yet to refute. Accepting these lets members refute even while an attacker with the
// cluster's key makes their packets look like replays. The signature may be checked later.
func (c *Core) IsTimeless(in *swim.Message) bool {
	switch in.Type {
	case wire.TypeSuspect:
		return string(in.Suspect.Node) == c.p.Name && in.Suspect.Incarnation >= c.incarnation
	case wire.TypeDead:
		return string(in.Dead.Node) == c.p.Name && in.Dead.Incarnation >= c.incarnation
	}
	a := &in.Alive
	m := c.table.Find(a.Node)
	if m == nil || m == c.self {
		return false
	}
	newerAtItsAddress := a.Incarnation > m.Incarnation() && swim.AddrPort(a.Addr, a.Port) == m.Addr()
	return newerAtItsAddress && c.credentialOf(a.Vsn).signedBy(c.KeyOf(m.Name()))
}

// Challenge asks a node for a packet that cannot be a replay.
func (c *Core) Challenge(to swim.Endpoint) {
	if to.Name == "" && c.p.RequiresNames {
		for _, m := range c.table.All() {
			if !m.Gone() && m.Addr() == to.Addr {
				to.Name = m.Name()
			}
		}
	}
	if to.Name == "" && (c.p.RequiresNames || to == swim.Endpoint{}) {
		return // there is no address or name to send to; the sender's next ping has both
	}
	buf := c.appendPing(c.fx.Buf, 0, "")
	buf[len(c.fx.Buf)] = byte(wire.TypeChallenge)
	c.fx.Send(to, buf).Sealing = swim.SealNew
}

// AnswerChallenge proves to another node that this node's packets are fresh, not replays. It echoes
// the header of that node's challenge packet.
func (c *Core) AnswerChallenge(from *swim.Endpoint, m *wire.Ping, header []byte) {
	d := c.fx.Emit(append(append(c.fx.Buf, byte(wire.TypeProof)), header...))
	d.Sealing = swim.SealNew
	c.replyTo(&d.To, from, m.SourceAddr, m.SourcePort, m.SourceNode)
}
