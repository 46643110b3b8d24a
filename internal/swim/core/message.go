package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Handle handles a message from another node.
func (c *Core) Handle(now time.Time, m *swim.Message) {
	c.observeReception(now)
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
		c.handleAck(now, m)
	case wire.TypeNack:
		c.handleNack(now, m.From, &m.Nack)
	case wire.TypeAlive:
		c.handleGossip(now, &m.From, &m.Alive)
		c.verifyBySource(now, &m.From, m.Alive.Node)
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
