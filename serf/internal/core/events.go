package core

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sort"
	"time"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// history holds the latest user events. Each push/pull carries them to members that have missed
// them.
type history struct {
	events []message.Event // by ascending time
	bytes  int
	seed   maphash.Seed // for the event hashes in the window
}

// maxHistory bounds the bytes of the history, which every push/pull carries. It has room for
// DefaultBuffer events of the largest size.
const maxHistory = 5 << 20

// SendEvent sends a user event to all members, this node included. It returns false if gossip is
// too far behind, or if the cluster's events exceed the rate statedPackets.
func (c *Core) SendEvent(now time.Time, e message.Event) bool {
	if c.congested(&c.gossip.events) || c.gossip.flood.waiting(now) > c.keptDepth() {
		return false
	}
	e.LTime = c.events.clock.tick()
	c.acceptEvent(now, e, byGossip)
	msg := e.Encode()
	c.queueEvent(now, msg).Value.own = true
	c.awaitReturn(now, &c.gossip.events, msg, time.Time{})
	c.fx.Gossip = true
	return true
}

// UnsentEvents returns how many of this node's events have never been sent, or 0 if no other member
// is running.
func (c *Core) UnsentEvents() (n int) {
	for _, b := range c.gossip.events.All() {
		if b.Value.own && b.Transmits() == 0 && !c.nobodyListens() {
			n++
		}
	}
	return n
}

func (c *Core) handleEvent(now time.Time, b []byte) error {
	var e message.Event
	err := e.Decode(b)
	if err == nil && c.acceptEvent(now, e, byGossip) {
		c.queueEvent(now, bytes.Clone(b))
	}
	return err
}

// acceptEvent delivers an event if it is new, and reports whether to pass it on. An event that came
// by push/pull first is still passed on when gossip brings it, or its forwarding from member to
// member (ring.go) would end at this node.
func (c *Core) acceptEvent(now time.Time, e message.Event, from source) bool {
	if !c.witness(now, &c.events.clock, e.LTime) {
		return false
	}
	h := &c.history
	hash := maphash.Comparable(h.seed, [2]uint64{maphash.Bytes(h.seed, e.Name), maphash.Bytes(h.seed, e.Payload)})
	fresh, passOn, tooOld := c.events.add(messageKey{e.LTime, hash, from == byPushPull})
	if tooOld && from == byGossip { // old events are normal in a lagging member's push/pull
		c.Drop(TooOld, "the user event "+string(e.Name))
	}
	if !fresh {
		return passOn
	}
	kept := message.Event{LTime: e.LTime, Name: bytes.Clone(e.Name), Payload: bytes.Clone(e.Payload), Coalesce: e.Coalesce}
	h.add(kept, c.p.EventBuffer)
	c.fx.UserEvents = append(c.fx.UserEvents, kept)
	c.deliver(now, Event{Kind: KindUser, User: kept})
	return passOn
}

// add inserts e. The history keeps the events of the last size Lamport times, and at least size
// events, within maxHistory bytes.
func (h *history) add(e message.Event, size int) {
	i := sort.Search(len(h.events), func(i int) bool { return h.events[i].LTime > e.LTime })
	if (len(h.events)-i)/2 > size {
		return // e is far behind, and inserting it would move all later events
	}
	h.events = slices.Insert(h.events, i, e)
	h.bytes += Event{User: e}.size()
	newest := h.events[len(h.events)-1].LTime
	oldestIsSpare := func() bool { return len(h.events) > size && newest-h.events[0].LTime >= uint64(size) }
	for h.bytes > maxHistory || oldestIsSpare() {
		h.bytes -= Event{User: h.events[0]}.size()
		h.events[0] = message.Event{}
		h.events = h.events[1:]
	}
}
