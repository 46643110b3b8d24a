package core

import (
	"time"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// Event is an event for the program. Kind says which of the other fields is set.
type Event struct {
	Kind    Kind
	Members []Member
	User    message.Event
	Request *Request
}

// size estimates the memory of a user event or a query.
func (e Event) size() int {
	const overhead = 256
	if e.Request != nil {
		return overhead + e.Request.size
	}
	return overhead + len(e.User.Name) + len(e.User.Payload)
}

// backlog holds the events that the program has not taken yet, in order. The protocol never waits
// for the program. If too much piles up, further user events and queries are dropped and counted.
// Member changes are coalesced instead, so that the program can still derive the member list from
// its events.
type backlog struct {
	events  []Event
	bytes   int // size of the user events and queries, including heldUsers
	changes int // number of member changes in events

	heldChanges              map[string][]Change // by member
	heldUsers                map[string][]Event  // by event name
	memberPeriod, userPeriod period
}

const (
	maxBacklogBytes   = 16 << 20
	maxBacklogChanges = 16384
)

// report passes a member's change to the shell, and queues an event for the program.
func (c *Core) report(now time.Time, change Change) {
	c.fx.Changes = append(c.fx.Changes, change)
	switch b := &c.backlog; {
	case c.p.MemberCoalescing.on():
		b.holdChange(change)
		c.extend(now, &b.memberPeriod, c.p.MemberCoalescing)
	case b.changes >= maxBacklogChanges || len(b.heldChanges) > 0:
		b.holdChange(change)
	default:
		b.add(Event{Kind: change.Kind, Members: []Member{change.Member}})
	}
}

// deliver queues a user event or a query for the program.
func (c *Core) deliver(now time.Time, e Event) {
	b := &c.backlog
	if b.bytes+e.size() > maxBacklogBytes {
		c.Drop(SlowProgram, "a user event or query")
		return
	}
	b.bytes += e.size()
	if e.User.Coalesce && c.p.UserCoalescing.on() {
		b.holdUserEvent(e)
		c.extend(now, &b.userPeriod, c.p.UserCoalescing)
		return
	}
	b.add(e)
}

func (b *backlog) add(e Event) {
	b.events = append(b.events, e)
	b.changes += len(e.Members)
}

// HasEvent reports whether NextEvent has something to return.
func (c *Core) HasEvent() bool { return len(c.backlog.events) > 0 }

// NextEvent takes the oldest event. There must be one.
func (c *Core) NextEvent() Event {
	b := &c.backlog
	e := b.events[0]
	b.events[0] = Event{}
	b.events = b.events[1:]
	if len(b.events) == 0 {
		b.events = nil
	}
	b.changes -= len(e.Members)
	if e.Members == nil {
		b.bytes -= e.size()
	}
	if !b.memberPeriod.timer.Scheduled() {
		b.flushMembers()
	}
	return e
}
