package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// The shell encrypts. This file has what it needs from the table for version 2 of the encryption: which
// members have asked for it, and where to answer a packet that may be a recording.

// Sealing is the version in which a packet is encrypted.
type Sealing uint8

const (
	SealAny      Sealing = iota // not decided, or plaintext
	SealOld                     // version 0 or 1
	SealNew                     // version 2
	SealFallback                // version 0 or 1, unless this node requires version 2
)

// ChooseSealings decides on version 2 for the pending datagrams to members that have asked for it.
func (c *Core) ChooseSealings() {
	for i := range c.fx.Datagrams {
		d := &c.fx.Datagrams[i]
		if m := c.table.named(d.To.Name); d.Sealing == SealAny && m != nil && !m.gone() && m.node.Seal2() {
			d.Sealing = SealNew
		}
	}
}

// SealingFor returns the version that a node has asked for. An unknown node gets version 2 if all
// members have asked for it, because from then on a node may require it.
func (c *Core) SealingFor(to Endpoint) Sealing {
	asked := c.table.all
	if m := c.table.named(to.Name); m != nil && !m.gone() {
		asked = []*member{m}
	} else if c.table.live() < 2 {
		return SealOld
	}
	for _, m := range asked {
		if !m.gone() && !m.node.Seal2() {
			return SealOld
		}
	}
	return SealNew
}

// tellSealingPause is the least time between two acks in version 1 that carry this node's record. The ping may be a
// recording, and the record is much longer than the ping.
const tellSealingPause = 100 * time.Millisecond

// HandleDoubtful handles a ping or an ack that may be a recording, and returns where its sender can be
// reached. A ping gets an ack, and changes nothing. An ack in version 2 counts if this node waits for
// its number, which is random. m.Dead is set if the sender's goodbye follows the ping.
func (c *Core) HandleDoubtful(now time.Time, m *Message) (sender Endpoint) {
	if m.Type == wire.TypeAck && m.Sealing == SealNew && m.Ack.Alive == nil && c.awaited[m.Ack.SeqNo] != nil {
		c.Handle(now, m)
	}
	ping := &m.Ping
	if m.Type != wire.TypePing || len(ping.Node) > 0 && string(ping.Node) != c.p.Name {
		return m.From
	}
	member := c.replyTo(&sender, &m.From, ping.SourceAddr, ping.SourcePort, ping.SourceNode)
	if len(ping.Want) > 0 || ping.Ask {
		return sender // a bare ack would say that this node keeps no log, or has no key
	}
	if len(m.Dead.Node) > 0 {
		return sender // an ack would say that this node has used the goodbye, and the sender would end before its proof
	}
	c.send(sender, wire.Ack{SeqNo: ping.SeqNo, Left: c.leaving}.Append(c.fx.buf)).Sealing = m.Sealing
	if m.Sealing == SealOld && member != nil && c.self != nil && !c.leaving && now.Sub(c.toldSealing) >= tellSealingPause {
		c.toldSealing = now
		c.attachOrSend(member, c.appendSelf(c.fx.buf)) // the member may have missed flagSeal2
	}
	return sender
}

// IsTimeless reports whether a recording of the message could do no harm, because members have keys. That holds for a
// member's newer record with its signature, and for a new accusation of this node. So members can still refute while a
// holder of the cluster's key makes their packets look like recordings. The signature need not be checked yet.
func (c *Core) IsTimeless(in *Message) bool {
	switch in.Type {
	case wire.TypeSuspect:
		return string(in.Suspect.Node) == c.p.Name && in.Suspect.Incarnation >= c.incarnation
	case wire.TypeDead:
		return string(in.Dead.Node) == c.p.Name && in.Dead.Incarnation >= c.incarnation
	}
	a := &in.Alive
	m := c.table.find(a.Node)
	return m != nil && m != c.self && a.Incarnation > m.incarnation && addrPort(a.Addr, a.Port) == m.node.addr() &&
		c.credentialOf(a.Vsn).signedBy(c.KeyOf(m.node.Name))
}

// Challenge asks a node for a packet that is certainly new.
func (c *Core) Challenge(to Endpoint) {
	if to.Name == "" && c.p.RequiresNames {
		for _, m := range c.table.all {
			if !m.gone() && m.node.addr() == to.Addr {
				to.Name = m.node.Name
			}
		}
	}
	if to.Name == "" && (c.p.RequiresNames || to == Endpoint{}) {
		return // there is no address or name to send to; the sender's next ping has both
	}
	buf := c.appendPing(c.fx.buf, 0, "")
	buf[len(c.fx.buf)] = byte(wire.TypeChallenge)
	c.send(to, buf).Sealing = SealNew
}

// AnswerChallenge sends the proof for a challenge that came with that header.
func (c *Core) AnswerChallenge(from *Endpoint, m *wire.Ping, header []byte) {
	d := c.emit(append(append(c.fx.buf, byte(wire.TypeProof)), header...))
	d.Sealing = SealNew
	c.replyTo(&d.To, from, m.SourceAddr, m.SourcePort, m.SourceNode)
}
