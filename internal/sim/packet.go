package sim

import (
	"net/netip"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// packetSize is how large a packet of several messages may be: Config.UDPBufferSize.
const packetSize = 1400

// sendDatagram encodes msgs as one packet and sends it, as internal/shell does. It returns false if
// the send fails at the host of n.
func (c *Cluster) sendDatagram(n *Node, d *swim.Datagram, msgs [][]byte) bool {
	if n.mute {
		return false
	}
	// One packet in four carries a user broadcast of random length.
	if n.Params.UserGossip && d.Room > 3 && c.rng.IntN(4) == 0 {
		user := make([]byte, 1+c.rng.IntN(d.Room-2))
		user[0] = byte(wire.TypeUser)
		msgs = append(msgs[:len(msgs):len(msgs)], user)
	}
	if len(msgs) == 0 {
		return true
	}
	if c.options.Check {
		c.checkDatagram(n, d, msgs)
	}
	for _, m := range msgs {
		c.messages[m[0]]++
	}
	frame := c.frame[:0]
	if d.Checksum {
		frame = append(frame, make([]byte, wire.ChecksumLen)...)
	}
	if len(msgs) == 1 {
		frame = append(frame, msgs[0]...)
	} else {
		frame = wire.AppendCompound(frame, msgs)
	}
	if d.Checksum {
		wire.PutChecksum(frame)
	}
	c.frame = frame
	c.framed += len(frame)
	if len(frame) > packetSize && len(msgs) > 1 {
		c.broken(n, "packet of %d bytes", len(frame))
	}
	if to := c.at(d.To.Addr); to != nil {
		to.inbound.packets++
		c.Net.Send(n.i, to.i, frame)
	} else if c.OnStray != nil {
		c.OnStray(d.To.Addr, len(frame))
	}
	return true
}

// receive hands the messages of a packet to the core of n.
func (c *Cluster) receive(n, from *Node, packet []byte) {
	body, err := wire.CutChecksum(packet)
	if err == nil && len(body) > 0 && wire.Type(body[0]) == wire.TypeCompound {
		var parts wire.PartIter
		parts, err = wire.Parts(body[1:])
		if err == nil {
			for part, ok := parts.Next(); ok; part, ok = parts.Next() {
				c.handle(n, from.addr(), part)
			}
			if parts.Truncated() > 0 {
				c.broken(n, "packet from %s misses %d parts", from.Name, parts.Truncated())
			}
		}
	} else if err == nil {
		c.handle(n, from.addr(), body)
	}
	if err != nil {
		c.broken(n, "packet from %s: %v", from.Name, err)
	}
}

// handle decodes a message and hands it to the core of n.
func (c *Cluster) handle(n *Node, from netip.AddrPort, msg []byte) {
	t := wire.Type(msg[0])
	if t == wire.TypeUser {
		return
	}
	now := c.now(n)
	m := swim.Message{From: swim.Endpoint{Addr: from}, Received: now}
	if err := m.Decode(t, msg[1:]); err != nil {
		c.broken(n, "message %x from %s: %v", msg, from, err)
		return
	}
	n.Core.Handle(now, &m)
}
