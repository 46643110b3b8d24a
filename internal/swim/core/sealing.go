package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The shell encrypts. This file has what it needs from the table for version 2 of the encryption: which
// members have asked for it, and where to answer a packet that may be a recording.

// ChooseSealings decides on version 2 for the pending datagrams to members that have asked for it.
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

// SealingFor returns the version that a node has asked for. An unknown node gets version 2 if all
// members have asked for it, because from then on a node may require it.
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

// sealingHintInterval is the least time between two acks in version 1 that carry this node's record. The ping may be a
// recording, and the record is much longer than the ping.
const sealingHintInterval = 100 * time.Millisecond

// HandleUnproven handles a ping or an ack that may be a recording, and returns where its sender can be
// reached. A ping gets an ack, and changes nothing. An ack in version 2 counts if this node waits for
// its number, which is random. m.Dead is set if the sender's leave message follows the ping.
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
		return sender // a bare ack would say that this node keeps no log, or has no key
	}
	if len(m.Dead.Node) > 0 {
		return sender // an ack would say that this node has used the leave message, and the sender would end before its proof
	}
	c.fx.Send(sender, wire.Ack{SeqNo: ping.SeqNo, Left: c.leaving}.Append(c.fx.Buf)).Sealing = m.Sealing
	memberSealsOld := m.Sealing == swim.SealOld && member != nil
	maySendRecord := c.self != nil && !c.leaving && now.Sub(c.own.sealingHintAt) >= sealingHintInterval
	if memberSealsOld && maySendRecord {
		c.own.sealingHintAt = now
		c.attachOrSend(member, c.appendSelf(c.fx.Buf)) // the member may have missed FlagSeal2
	}
	return sender
}

// IsTimeless reports whether a recording of the message could do no harm, because members have keys. That holds for a
// member's newer record with its signature, and for a new accusation of this node. So members can still refute while a
// holder of the cluster's key makes their packets look like recordings. The signature need not be checked yet.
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

// Challenge asks a node for a packet that is certainly new.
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

// AnswerChallenge sends the proof for a challenge that came with that header.
func (c *Core) AnswerChallenge(from *swim.Endpoint, m *wire.Ping, header []byte) {
	d := c.fx.Emit(append(append(c.fx.Buf, byte(wire.TypeProof)), header...))
	d.Sealing = swim.SealNew
	c.replyTo(&d.To, from, m.SourceAddr, m.SourcePort, m.SourceNode)
}
