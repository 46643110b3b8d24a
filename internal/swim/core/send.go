package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A caller appends its encoded message to c.fx.Buf, and passes the result as buf to a function of
// this file or of swim.Effects:
//
//	c.sendTo(m, c.appendSelf(c.fx.Buf))
//
// Passing the message itself as an interface value would cost an allocation each time.

// sendTo sends one message to m, with a checksum if m supports checksums.
func (c *Core) sendTo(m *member, buf []byte) *swim.Datagram {
	return c.fx.SendToNode(&m.Record().Node, buf)
}

// sendPing sends n a ping without gossip.
func (c *Core) sendPing(n *swim.Node, seq uint32) *swim.Datagram {
	return c.fx.SendToNode(n, c.appendPing(c.fx.Buf, seq, n.Name))
}

// sendWithPing sends m a suspect, dead or leave message, followed by a ping in the same packet. So
// the ack can carry m's answer to that message.
func (c *Core) sendWithPing(m *member, buf []byte, seq uint32) *swim.Datagram {
	d := c.sendTo(m, buf)
	c.fx.Attach(c.appendPing(c.fx.Buf, seq, m.Name()))
	return d
}

// attachOrSend adds a message to the last datagram, which goes to m. If that has no room, the
// message follows in a datagram of its own.
func (c *Core) attachOrSend(m *member, buf []byte) {
	if len(buf)-len(c.fx.Buf)+wire.CompoundPartLen <= c.room() {
		c.fx.Attach(buf)
	} else {
		c.sendTo(m, buf)
	}
}

// sendPiggyback sends a message with as much gossip as fits behind it. If the message is a ping
// whose send failure the shell must report, seq is its sequence number. Otherwise seq is 0.
func (c *Core) sendPiggyback(to swim.Endpoint, buf []byte, seq uint32) {
	d := c.fx.Send(to, buf)
	d.Seq = seq
	if m := c.table.Named(to.Name); m != nil && m.Endpoint() == to {
		d.Checksum = m.Record().ReadsChecksum()
	}
	c.fill()
}

// room returns how many bytes are left in the last datagram.
func (c *Core) room() int {
	room := c.p.PacketRoom
	for _, msg := range c.fx.Msgs[c.fx.Datagrams[len(c.fx.Datagrams)-1].Lo:] {
		room -= len(msg) + wire.CompoundPartLen
	}
	return max(0, room)
}

// fill adds as much gossip as fits to the last datagram, and stores the remaining space in its Room
// field. Attach nothing afterwards, or Room would be wrong.
func (c *Core) fill() {
	d := &c.fx.Datagrams[len(c.fx.Datagrams)-1]
	d.Room = c.room()
	if c.gossip.Len() > 0 { // saves computing TransmitLimit, which takes a logarithm
		d.Room -= c.takeUpdates(d.Room, c.pacer.TransmitLimit(), false)
	}
	d.Hi = len(c.fx.Msgs)
	if c.pacer.UserIsEmpty() {
		d.Room = 0
	}
}

// replyTo writes the address for a reply into dst. It returns the named member if the reply goes to
// that member's known address, and otherwise nil.
//
// from is the packet's source. addr, port and name are what the sender says about itself. replyTo
// uses addr and port only if they are the member's known address, or are on the host that sent the
// packet. Otherwise the reply goes back to from, so that a forged packet cannot direct it at a
// third party.
func (c *Core) replyTo(dst, from *swim.Endpoint, addr []byte, port uint16, name []byte) *member {
	return replyToListed(c.table.Find(name), dst, from, addr, port, name)
}

// replyToListed is like replyTo, for a caller that has already looked up the name. m is nil if the
// name is unknown.
func replyToListed(m *member, dst, from *swim.Endpoint, addr []byte, port uint16, name []byte) *member {
	var claimed netip.AddrPort
	if port != 0 {
		claimed = swim.AddrPort(addr, port)
	}
	if m != nil {
		dst.Name = m.Name()
		known := m.Addr()
		// If the sender states no address, use the packet's source.
		impliesKnown := !claimed.IsValid() && from.Addr == known
		if claimed == known || impliesKnown {
			dst.Addr = known
			return m
		}
	} else if len(name) <= swim.MaxNameLen {
		dst.Name = string(name)
	}
	// A custom transport may have no IP address for from.
	if claimed.IsValid() && (!from.Addr.IsValid() || claimed.Addr() == from.Addr.Addr()) {
		dst.Addr = claimed
	} else {
		dst.Addr, dst.Host = from.Addr, from.Host
	}
	return nil
}

// reply sends the answer to a message, and piggybacks updates if gossip is set.
func (c *Core) reply(to swim.Endpoint, gossip bool, buf []byte) {
	if gossip {
		c.sendPiggyback(to, buf, 0)
	} else {
		c.fx.Send(to, buf)
	}
}

// mayPiggyback reports whether a reply to m may carry gossip, and if so records that it does. m may
// be nil. Each update is sent a limited number of times, and forged pings must not use these up. So
// only other members that are verified and not gone get gossip. Each gets it once per half
// ProbeInterval, unless there is a newer update.
func (c *Core) mayPiggyback(now time.Time, m *member) bool {
	isOtherMember := m != nil && m != c.self && !m.Gone()
	if !isOtherMember || !c.isVerified(now, m) {
		return false
	}
	return c.gossip.MayAnswer(m, now.Sub(c.table.Epoch()), max(c.p.ProbeInterval, c.p.GossipInterval)/2)
}

// appendPing appends a ping for the node with that name.
func (c *Core) appendPing(dst []byte, seq uint32, name string) []byte {
	return c.appendSourced(dst, &wire.Ping{SeqNo: seq, Node: wire.Bytes(name)})
}

// appendSourced appends a ping with this node as its source.
func (c *Core) appendSourced(dst []byte, ping *wire.Ping) []byte {
	ping.SourceAddr, ping.SourcePort, ping.SourceNode = c.source()
	return ping.Append(dst)
}

// appendIndirectPing appends the request to ping target.
func (c *Core) appendIndirectPing(dst []byte, seq uint32, target *swim.Node, nack bool) []byte {
	req := wire.IndirectPing{SeqNo: seq, Target: target.Addr, Port: target.Port, Node: wire.Bytes(target.Name), Nack: nack}
	req.SourceAddr, req.SourcePort, req.SourceNode = c.source()
	return req.Append(dst)
}

// source returns the address and name that this node puts into its pings, so that acks can reach
// it.
func (c *Core) source() (addr []byte, port uint16, name []byte) {
	if c.self == nil {
		return nil, 0, nil
	}
	n := c.self.Record()
	return n.Addr, n.Port, wire.Bytes(n.Name)
}

// appendSuspect appends the message in which from suspects m, at m's current incarnation.
func appendSuspect(dst []byte, m *member, from string) []byte {
	return wire.Suspect{Incarnation: m.Incarnation(), Node: wire.Bytes(m.Name()), From: wire.Bytes(from)}.Append(dst)
}

// appendDead appends the message in which from says that m is dead, at its present incarnation. If
// from is m's name, the message is m's leave message.
func appendDead(dst []byte, m *member, from string) []byte {
	return wire.Dead{Incarnation: m.Incarnation(), Node: wire.Bytes(m.Name()), From: wire.Bytes(from)}.Append(dst)
}
