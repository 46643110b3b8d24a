package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The pings in this file are measurements for the program, and never cause a suspicion. Each method
// returns a ticket, which is zero if maxPings pings are already in progress.

// userPing is a ping that the program waits for. It begins with a call of Ping or one of its
// variants, and sends one direct or indirect ping. It ends, and completes its ticket, when the ack
// arrives, the time is up or the packet cannot be sent.
type userPing struct {
	ping
	ticket swim.Ticket
	sent   time.Time
	nacked bool
}

// Ping sends a ping. The ticket completes with the round trip time, or with OK false after
// ProbeTimeout or ProbeInterval, whichever is shorter.
func (c *Core) Ping(now time.Time, to swim.Endpoint) swim.Ticket {
	wait := c.p.ProbeTimeout
	if c.p.ProbeInterval > 0 {
		wait = min(wait, c.p.ProbeInterval)
	}
	return c.startPing(now, wait, func(seq uint32) {
		c.sendPiggyback(to, c.appendPing(c.fx.Buf, seq, to.Name), seq)
	})
}

// PingFor sends n a ping without gossip. If want is not empty, the ping requests that part of n's
// log of recent probes.
func (c *Core) PingFor(now time.Time, n *swim.Node, want []byte) swim.Ticket {
	return c.startPing(now, c.p.ProbeTimeout, func(seq uint32) {
		c.fx.SendToNode(n, c.appendSourced(c.fx.Buf, &wire.Ping{SeqNo: seq, Node: wire.Bytes(n.Name), Want: want})).Seq = seq
	})
}

// PingUnder sends a ping without gossip, encrypted with the key that has that id.
func (c *Core) PingUnder(now time.Time, n *swim.Node, key [4]byte) swim.Ticket {
	return c.startPing(now, c.p.ProbeTimeout, func(seq uint32) {
		d := c.sendPing(n, seq)
		d.Seq, d.Key = seq, key
	})
}

// PingThrough asks peer to ping target. It waits one ProbeTimeout for each of the two round trips.
func (c *Core) PingThrough(now time.Time, peer, target *swim.Node) swim.Ticket {
	return c.startPing(now, 2*c.p.ProbeTimeout, func(seq uint32) {
		c.fx.SendToNode(peer, c.appendIndirectPing(c.fx.Buf, seq, target, true)).Seq = seq
	})
}

func (c *Core) startPing(now time.Time, wait time.Duration, send func(seq uint32)) swim.Ticket {
	if c.pings.pinging >= maxPings {
		return 0
	}
	u := &userPing{ticket: c.newTicket(), sent: now}
	c.pings.pinging++
	c.begin(&u.ping, u)
	c.timers.Set(now, &u.timer, now.Add(wait))
	send(u.seq)
	return u.ticket
}

func (u *userPing) end(c *Core, how swim.Completion) {
	c.end(&u.ping, u)
	c.pings.pinging--
	how.Ticket, how.Nacked = u.ticket, u.nacked
	c.fx.Completed = append(c.fx.Completed, how)
}

func (u *userPing) onAck(c *Core, _ time.Time, in *swim.Message) {
	rtt := in.Received.Sub(u.sent)
	u.end(c, swim.Completion{OK: true, RTT: rtt, Key: in.Key, Got: string(in.Ack.Got)})
}

func (u *userPing) onNack(_ *Core, _ time.Time, _ swim.Endpoint) {
	u.nacked = true // keep waiting, because a late ack is still accepted
}

func (u *userPing) onSendFailed(c *Core, _ time.Time, _ uint32) {
	u.end(c, swim.Completion{})
}

func (u *userPing) onTimer(c *Core, _ time.Time) {
	u.end(c, swim.Completion{})
}

func (u *userPing) count(w *waits, _ uint32) { w.pings++ }

// Find returns the member with that name, even if it is gone, or nil if the name is unknown.
func (c *Core) Find(name string) *swim.Node {
	if m := c.table.Named(name); m != nil {
		return &m.Record().Node
	}
	return nil
}

// maxPings bounds the calls of Ping that are in progress.
const maxPings = 4096
