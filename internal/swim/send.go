package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// encoded returns the message that the caller has appended to c.fx.buf, and keeps the
// buffer. The message lives as long as the effects. (To pass the message itself, behind
// an interface, would cost an allocation each time.)
func (c *Core) encoded(buf []byte) []byte {
	from := len(c.fx.buf)
	c.fx.buf = buf
	return buf[from:len(buf):len(buf)]
}

// emit appends a datagram that contains only msg. The caller sets the other fields in
// place, which makes a ping an eighth cheaper.
func (c *Core) emit(msg []byte) *Datagram {
	fx := c.fx
	at := len(fx.Msgs)
	fx.Msgs = append(fx.Msgs, msg)
	fx.Datagrams = append(fx.Datagrams, Datagram{Lo: at, Hi: at + 1})
	return &fx.Datagrams[len(fx.Datagrams)-1]
}

func (c *Core) send(to Endpoint, msg []byte) *Datagram {
	d := c.emit(msg)
	d.To = to
	return d
}

// sendTo sends msg alone to m, with a checksum if m understands one.
func (c *Core) sendTo(m *member, msg []byte) *Datagram {
	d := c.send(m.endpoint(), msg)
	d.Checksum = m.node.PMax >= 5
	return d
}

// attach adds a message to the last datagram. For buf see encoded.
func (c *Core) attach(buf []byte) {
	c.fx.Msgs = append(c.fx.Msgs, c.encoded(buf))
	c.fx.Datagrams[len(c.fx.Datagrams)-1].Hi++
}

// attachOrSend adds a message to the last datagram, which goes to m. If that has no room, the message
// follows in a datagram of its own. For buf see encoded.
func (c *Core) attachOrSend(m *member, buf []byte) {
	if len(buf)-len(c.fx.buf)+wire.CompoundPartLen <= c.room() {
		c.attach(buf)
	} else {
		c.sendTo(m, c.encoded(buf))
	}
}

// sendPiggyback sends msg with as much gossip as fits behind it. seq is the number of the
// ping in msg whose failure the shell must report, or 0.
func (c *Core) sendPiggyback(to Endpoint, msg []byte, seq uint32) {
	d := c.send(to, msg)
	d.Seq = seq
	if m := c.table.named(to.Name); m != nil && m.endpoint() == to {
		d.Checksum = m.node.PMax >= 5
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

// fill adds as much gossip as fits to the last datagram. The caller must not attach more
// messages afterwards, because Room would not count them.
func (c *Core) fill() {
	d := &c.fx.Datagrams[len(c.fx.Datagrams)-1]
	d.Room = c.room()
	if c.gossip.len() > 0 { // because transmitLimit takes a logarithm
		d.Room -= c.gossip.fill(c.fx, wire.CompoundPartLen, d.Room, c.transmitLimit(), false)
	}
	d.Hi = len(c.fx.Msgs)
}

// replyTo writes the address for an answer into dst. It returns the member with that name
// if the answer goes to the member's known address, otherwise nil. from is where the
// packet came from. addr, port and name are what the sender says about itself. replyTo
// uses addr and port only if they are the known address of the member, or are on the host
// that sent the packet. Otherwise the answer goes back to from, so that a forged packet
// cannot direct it at a third party.
func (c *Core) replyTo(dst, from *Endpoint, addr []byte, port uint16, name []byte) *member {
	var claimed netip.AddrPort
	if port != 0 {
		claimed = addrPort(addr, port)
	}
	m := c.table.find(name)
	if m != nil {
		dst.Name = m.node.Name
		if known := m.endpoint().Addr; claimed == known || !claimed.IsValid() && from.Addr == known {
			dst.Addr = known
			return m
		}
	} else if len(name) <= MaxNameLen {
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

// reply sends the answer to a message, with gossip if mayTell allowed it.
func (c *Core) reply(to Endpoint, gossip bool, msg []byte) {
	if gossip {
		c.sendPiggyback(to, msg, 0)
	} else {
		c.send(to, msg)
	}
}

// answered remembers which members got gossip with an answer, and when. A new entry overwrites the
// oldest. If the oldest is still recent, the ring grows instead, up to answeredLast entries. So it is
// short in a quiet node.
type answered struct {
	last []answer
	next int
}

type answer struct {
	member *member
	at     time.Duration // since the first member was inserted
	newest uint64        // the newest news at that time
}

// answeredLast is above the transmit limit of any cluster with default settings. So whoever
// pings in the names of many members in turn spreads the news among them.
const answeredLast = 32

// mayTell reports whether an answer to m may carry gossip, and notes that it does. m may be
// nil. Each piece of news is sent a limited number of times, and a forged ping could waste a
// transmission on this node itself, on a member that is gone, or on a member that has just
// got the news. So in half a ProbeInterval a member gets gossip with one answer, unless there
// is newer news.
func (c *Core) mayTell(now time.Time, m *member) bool {
	if m == nil || m == c.self || m.gone() || !c.heard(now, m) {
		return false
	}
	a := &c.answered
	newest := c.gossip.queue.Newest()
	at := now.Sub(c.table.epoch)
	lately := at - max(c.p.ProbeInterval, c.p.GossipInterval)/2
	for i, n := 1, len(a.last); i <= n; i++ {
		k := a.next - i
		if k < 0 {
			k += n
		}
		e := &a.last[k]
		if e.at <= lately {
			break
		}
		if e.member == m && e.newest == newest {
			return false
		}
	}
	if n := len(a.last); n == 0 || n < answeredLast && a.last[a.next].at > lately {
		a.last = slices.Insert(a.last, a.next, answer{})
	}
	a.last[a.next] = answer{m, at, newest}
	if a.next++; a.next == len(a.last) {
		a.next = 0
	}
	return true
}

// appendPing appends a ping for the node with that name.
func (c *Core) appendPing(dst []byte, seq uint32, name []byte) []byte {
	ping := wire.Ping{SeqNo: seq, Node: name}
	ping.SourceAddr, ping.SourcePort, ping.SourceNode = c.source()
	return ping.Append(dst)
}

// appendIndirectPing appends the request to ping target.
func (c *Core) appendIndirectPing(dst []byte, seq uint32, target *Node, nack bool) []byte {
	req := wire.IndirectPing{SeqNo: seq, Target: target.Addr, Port: target.Port, Node: wire.Bytes(target.Name), Nack: nack}
	req.SourceAddr, req.SourcePort, req.SourceNode = c.source()
	return req.Append(dst)
}

// source returns what this node says about itself in pings, so that acks can reach it.
func (c *Core) source() (addr []byte, port uint16, name []byte) {
	if c.self == nil {
		return nil, 0, nil
	}
	n := c.self.node
	return n.Addr, n.Port, wire.Bytes(n.Name)
}

// appendSuspect appends an accusation of m, at its present incarnation, by this node.
func (c *Core) appendSuspect(dst []byte, m *member) []byte {
	return wire.Suspect{Incarnation: m.incarnation, Node: wire.Bytes(m.node.Name), From: wire.Bytes(c.p.Name)}.Append(dst)
}

// appendDead appends the message that m is dead, at its present incarnation, from this node.
func (c *Core) appendDead(dst []byte, m *member) []byte {
	return wire.Dead{Incarnation: m.incarnation, Node: wire.Bytes(m.node.Name), From: wire.Bytes(c.p.Name)}.Append(dst)
}
