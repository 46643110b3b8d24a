package core

import (
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
)

// Coalescing holds events back until none has come for Quiet, but for at most Longest.
type Coalescing struct{ Longest, Quiet time.Duration }

func (c Coalescing) on() bool { return c.Longest > 0 && c.Quiet > 0 }

// period is the time in which events are held back.
type period struct {
	ends  time.Time // the latest time at which the period ends
	timer deadline.Item[timerHandler]
}

// extend begins or prolongs a period, because an event was held.
func (c *Core) extend(now time.Time, p *period, how Coalescing) {
	if !p.timer.Scheduled() {
		p.ends = now.Add(how.Longest)
	}
	c.timers.Set(now, &p.timer, now.Add(min(how.Quiet, p.ends.Sub(now))))
}

// holdChange appends a change to the held changes of its member, and leaves out repetitions:
//
//	update, update          becomes  update
//	failed, join, failed    becomes  failed
//	join of a new member, ..., reap  becomes  nothing
//
// The last rule applies only if a change of another member is held, so that some event still
// follows. The program may have seen the new member in Members, and may read that list again only
// after an event.
func (b *backlog) holdChange(change Change) {
	name := change.Member.Name
	held := b.heldChanges[name]
	isNewMember := len(held) > 0 && held[0].New
	if change.Kind == KindReap && isNewMember && len(b.heldChanges) > 1 {
		delete(b.heldChanges, name)
		return
	}
	for i, old := range held {
		if old.Kind == change.Kind && (old.Kind != KindUpdate || i == len(held)-1) {
			held, change.New = held[:i], old.New
			break
		}
	}
	if b.heldChanges == nil {
		b.heldChanges = map[string][]Change{}
	}
	b.heldChanges[name] = append(held, change)
}

// flushMembers releases the held changes if the backlog has room. It releases the first change of
// every member, grouped into one event per kind, then the second change, and so on.
func (b *backlog) flushMembers() {
	if len(b.heldChanges) == 0 || b.changes >= maxBacklogChanges {
		return
	}
	var rounds [][KindReap + 1][]Member
	for _, name := range slices.Sorted(maps.Keys(b.heldChanges)) {
		for i, change := range b.heldChanges[name] {
			if i == len(rounds) {
				rounds = append(rounds, [KindReap + 1][]Member{})
			}
			rounds[i][change.Kind] = append(rounds[i][change.Kind], change.Member)
		}
	}
	for _, round := range rounds {
		for kind, members := range round {
			if members != nil {
				b.add(Event{Kind: Kind(kind), Members: members})
			}
		}
	}
	b.heldChanges = nil
}

// holdUserEvent holds e back. Of each name, only the events with the highest Lamport time are kept.
func (b *backlog) holdUserEvent(e Event) {
	name := string(e.User.Name)
	held := b.heldUsers[name]
	if len(held) > 0 && e.User.LTime < held[0].User.LTime {
		b.bytes -= e.size()
		return
	}
	if len(held) > 0 && e.User.LTime > held[0].User.LTime {
		for _, old := range held {
			b.bytes -= old.size()
		}
		held = nil
	}
	if b.heldUsers == nil {
		b.heldUsers = map[string][]Event{}
	}
	b.heldUsers[name] = append(held, e)
}

func (b *backlog) flushUserEvents() {
	for _, name := range slices.Sorted(maps.Keys(b.heldUsers)) {
		b.events = append(b.events, b.heldUsers[name]...)
	}
	b.heldUsers = nil
}
