package core

import (
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
)

// Gossip that goes to a member that has just been cut off is lost. If many are cut off at once, an event can miss a
// healthy member, which would wait for a push/pull. So while a member is suspect, a node sends its own recent events
// once to each other member. That holds for up to FewMembers, and for few events, because it takes a packet for each.

const (
	// resendAge is longer than it takes to suspect one of many members that are cut off, also on a WAN.
	resendAge = 30 * time.Second

	// A node resends resendBurst events at once, and then one in each resendPause.
	resendBurst = 16
	resendPause = 500 * time.Millisecond
)

// resend holds the last events of this node that have only been gossiped, the oldest first.
type resend struct {
	events []ownEvent
	limit  rate.Limiter
	timer  deadline.Item[any] // runs while events wait for the limit
}

type ownEvent struct {
	msg   []byte
	ltime uint64
	sent  time.Time
}

func (r *resend) add(e ownEvent) {
	r.events = append(r.events[max(0, len(r.events)+1-resendBurst):], e)
}

// resendEvents follows a new event of this node, a new suspicion, and the timer.
func (c *Core) resendEvents(now time.Time) {
	r := &c.gossip.resend
	if len(r.events) == 0 || len(c.running) > swim.FewMembers || !c.hasSuspect() {
		return
	}
	r.events = slices.DeleteFunc(r.events, func(e ownEvent) bool {
		// A member would count an event as dropped if it is nearly a whole EventBuffer behind.
		return now.Sub(e.sent) > resendAge || uint64(c.events.clock)-e.ltime > uint64(c.p.EventBuffer/2)
	})
	for len(r.events) > 0 && r.limit.Take(now, resendPause, (resendBurst-1)*resendPause) {
		c.sendToUnsuspected(r.events[0].msg)
		r.events = r.events[1:]
	}
	if len(r.events) > 0 {
		c.timers.Set(now, &r.timer, now.Add(resendPause))
	}
}

func (c *Core) hasSuspect() bool {
	for _, n := range c.running {
		if n.State == swim.Suspect {
			return true
		}
	}
	return false
}

func (c *Core) sendToUnsuspected(msg []byte) {
	for _, name := range slices.Sorted(maps.Keys(c.running)) {
		if n := c.running[name]; n.State == swim.Alive && name != c.p.Name {
			c.fx.Packets = append(c.fx.Packets, Packet{n, msg})
		}
	}
}
