package core

import (
	"bytes"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
)

// The manual describes this under "Short outages" in docs/protocol.md.

// A short outage of this node's link can lose all transmissions of its own event or query.
// Normally, other members soon gossip the message back to this node. So a message that has not come
// back is queued once more.

// maxUnreturned bounds the tracked messages. In a flood, the forwarding queues repair losses
// instead.
const maxUnreturned = 32

// unreturned holds this node's messages that no member has gossiped back yet, the oldest first.
type unreturned struct {
	messages []ownMessage
	timer    deadline.Item[timerHandler]
}

type ownMessage struct {
	payload
	queue *queue
	sent  time.Time
}

// awaitReturn starts tracking a message that this node has just queued.
func (c *Core) awaitReturn(now time.Time, q *queue, msg []byte, expires time.Time) {
	u := &c.gossip.unreturned
	if len(u.messages) == maxUnreturned || c.nobodyListens() {
		return
	}
	u.messages = append(u.messages, ownMessage{payload{msg: msg, expires: expires}, q, now})
	c.timers.Set(now, &u.timer, c.repeatDue(u.messages[0]))
}

func (c *Core) repeatDue(own ownMessage) time.Time {
	return own.sent.Add(swim.ShortOutage + c.p.GossipInterval)
}

func (u *unreturned) markReturned(msg []byte) {
	u.messages = slices.DeleteFunc(u.messages, func(own ownMessage) bool { return bytes.Equal(own.msg, msg) })
}

// repeatUnreturned queues again the messages that have not come back in time, unless gossip is
// behind and may not have sent them yet.
func (c *Core) repeatUnreturned(now time.Time) {
	u := &c.gossip.unreturned
	for len(u.messages) > 0 && !c.repeatDue(u.messages[0]).After(now) {
		own := u.messages[0]
		u.messages = u.messages[1:]
		behind := c.gossip.flood.ends.After(own.sent) || own.queue.Len() >= min(maxUnreturned, c.keptDepth())
		if !own.expired(now) && !behind {
			c.enqueue(own.queue, own.msg).Value.expires = own.expires
			c.fx.Gossip = true
		}
	}
	if len(u.messages) > 0 {
		c.timers.Set(now, &u.timer, c.repeatDue(u.messages[0]))
	}
}
