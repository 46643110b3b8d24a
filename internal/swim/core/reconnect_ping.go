package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// reconnectPing is one UDP ping that tests whether a member that is gone has returned. After an
// ack, package heal plans a push/pull with that member. An unanswered ping is forgotten when the
// next is sent.
type reconnectPing struct {
	acksOnly
	name string
	sent time.Time
}

func (c *Core) sendReconnectPing(now time.Time, n *swim.Node) {
	c.awaited.forget(c.pings.lostSeq, c.pings.lost) // in case the last ping got no answer
	c.pings.lost = &reconnectPing{name: n.Name, sent: now}
	c.pings.lostSeq = c.awaitAck(c.pings.lost)
	c.sendPing(n, c.pings.lostSeq)
}

func (p *reconnectPing) onAck(c *Core, now time.Time, in *swim.Message) {
	delete(c.awaited, in.Ack.SeqNo)
	c.heal.Answered(now, p.sent, p.name)
	c.healRound(now)
}

func (p *reconnectPing) count(w *waits, _ uint32) { w.reconnectPings++ }
