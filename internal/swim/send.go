package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A caller appends its message to c.fx.buf, and passes the result to a function of this file as buf:
//
//	c.sendTo(m, c.appendSelf(c.fx.buf))
//
// To pass the message itself, behind an interface, would cost an allocation each time.

// keep adds the message at the end of buf to Msgs, and returns its length. The message lives as long as the effects.
func (fx *Effects) keep(buf []byte) int {
	from := len(fx.buf)
	fx.buf, fx.Msgs = buf, append(fx.Msgs, buf[from:len(buf):len(buf)])
	return len(buf) - from
}

// emit appends a datagram with one message. The caller sets the other fields in
// place, which makes a ping an eighth cheaper.
func (c *Core) emit(buf []byte) *Datagram {
	fx := c.fx
	at := len(fx.Msgs)
	fx.keep(buf)
	fx.Datagrams = append(fx.Datagrams, Datagram{Lo: at, Hi: at + 1})
	return &fx.Datagrams[len(fx.Datagrams)-1]
}

func (c *Core) send(to Endpoint, buf []byte) *Datagram {
	d := c.emit(buf)
	d.To = to
	return d
}

// sendTo sends one message to m, with a checksum if m reads one.
func (c *Core) sendTo(m *member, buf []byte) *Datagram { return c.sendToNode(&m.node.Node, buf) }

// sendToNode is sendTo for a node that need not be in the table.
func (c *Core) sendToNode(n *Node, buf []byte) *Datagram {
	d := c.send(n.endpoint(), buf)
	d.Checksum = n.readsChecksum()
	return d
}

// sendPing sends n a ping without gossip.
func (c *Core) sendPing(n *Node, seq uint32) *Datagram {
	return c.sendToNode(n, c.appendPing(c.fx.buf, seq, n.Name))
}

// sendWithPing sends m an accusation, a verdict or a goodbye, and a ping behind it in the same packet. So
// the ack can carry m's answer to that message.
func (c *Core) sendWithPing(m *member, buf []byte, seq uint32) *Datagram {
	d := c.sendTo(m, buf)
	c.attach(c.appendPing(c.fx.buf, seq, m.node.Name))
	return d
}

// beginDatagram appends a datagram for m that has no message yet.
func (c *Core) beginDatagram(m *member) *Datagram {
	fx, at := c.fx, len(c.fx.Msgs)
	fx.Datagrams = append(fx.Datagrams, Datagram{To: m.endpoint(), Lo: at, Hi: at, Checksum: m.node.readsChecksum()})
	return &fx.Datagrams[len(fx.Datagrams)-1]
}

// attach adds a message to the last datagram.
func (c *Core) attach(buf []byte) {
	c.fx.keep(buf)
	c.fx.Datagrams[len(c.fx.Datagrams)-1].Hi++
}

// attachOrSend adds a message to the last datagram, which goes to m. If that has no room, the message
// follows in a datagram of its own.
func (c *Core) attachOrSend(m *member, buf []byte) {
	if len(buf)-len(c.fx.buf)+wire.CompoundPartLen <= c.room() {
		c.attach(buf)
	} else {
		c.sendTo(m, buf)
	}
}

// sendPiggyback sends a message with as much gossip as fits behind it. If the message is a ping whose
// failure the shell must report, seq is its number. Otherwise seq is 0.
func (c *Core) sendPiggyback(to Endpoint, buf []byte, seq uint32) {
	d := c.send(to, buf)
	d.Seq = seq
	if m := c.table.named(to.Name); m != nil && m.endpoint() == to {
		d.Checksum = m.node.readsChecksum()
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
		d.Room -= c.gossip.fill(c.fx, d.Room, c.transmitLimit(), false)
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
		if known := m.node.addr(); claimed == known || !claimed.IsValid() && from.Addr == known {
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
func (c *Core) reply(to Endpoint, gossip bool, buf []byte) {
	if gossip {
		c.sendPiggyback(to, buf, 0)
	} else {
		c.send(to, buf)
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

// answeredLast is above the transmit limit of any cluster with default settings. So forged pings in the names
// of many members still spread the news among these members.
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
func (c *Core) appendPing(dst []byte, seq uint32, name string) []byte {
	return c.appendSourced(dst, &wire.Ping{SeqNo: seq, Node: wire.Bytes(name)})
}

// appendSourced appends a ping with this node as its source.
func (c *Core) appendSourced(dst []byte, ping *wire.Ping) []byte {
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

// appendDead appends the message in which from says that m is dead, at its present incarnation. If from is m's
// name, the message is m's goodbye.
func (m *member) appendDead(dst []byte, from string) []byte {
	return wire.Dead{Incarnation: m.incarnation, Node: wire.Bytes(m.node.Name), From: wire.Bytes(from)}.Append(dst)
}
