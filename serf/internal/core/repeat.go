package core

import (
	"bytes"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
)

// A short outage of this node's link can take all transmissions of its own event or query. Otherwise gossip soon brings
// the message back. So a message that has not returned is queued once more.

// maxUnreturned bounds the messages that wait for their return. Lanes repair a flood.
const maxUnreturned = 32

// unreturned holds the messages of this node that no other member has sent to it, the oldest first.
type unreturned struct {
	messages []ownMessage
	timer    deadline.Item[timerHandler]
}

type ownMessage struct {
	payload
	queue *queue
	sent  time.Time
}

// awaitReturn follows the queueing of a message of this node.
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

// repeatUnreturned queues the messages that are due, unless gossip is behind and may not have sent them yet.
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
