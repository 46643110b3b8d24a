package broadcast

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/peek"
)

// sendLoop sends the packets of the outbox. It has no timer while nothing is to be sent.
func (b *Bus) sendLoop() {
	var members []*memberlist.Node
	var targets []target
	for {
		due, ok := b.nextPacket()
		if ok && time.Until(due) <= 0 {
			if now := peek.Members(b.list); !slices.Equal(now, members) {
				members, targets = now, targetsOf(b.own.name, now)
			}
			b.sendPacket(targets, len(members))
			continue
		}
		var timer <-chan time.Time
		if ok {
			timer = time.After(time.Until(due))
		}
		select {
		case <-b.ended:
			return
		case <-b.queued:
		case <-timer:
		}
	}
}

// nextPacket returns when the next packet or mark is due, if there is one.
func (b *Bus) nextPacket() (time.Time, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if due, ok := b.outbox.due(b.room); ok {
		return due, true
	}
	return b.own.markDue()
}

func (b *Bus) sendPacket(targets []target, members int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if due, ok := b.own.markDue(); ok && !due.After(now) {
		b.outbox.push(b.own.mark(now).encode())
	}
	b.history.members = members
	after := b.outbox.taken()
	packet := b.outbox.take(now, b.room)
	for _, to := range targets {
		b.startWrite(to, packet, after)
	}
}

// startWrite gives each write a goroutine, because a custom transport may block for one member. The caller must hold mu.
func (b *Bus) startWrite(to target, packet []byte, after uint64) {
	w := write{to.node.Name, after}
	if !b.outbox.begin(w) {
		b.stats.NotWritten += uint64(to.copies)
		return
	}
	go func() {
		var failed uint64
		for range to.copies {
			if b.list.SendBestEffort(to.node, packet) != nil {
				failed++
			}
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.outbox.end(w)
		b.stats.NotWritten += failed
	}()
}

// memberLoop greets the members that join, and ends the other loops after Shutdown.
func (b *Bus) memberLoop(events iter.Seq2[memberlist.NodeEvent, error]) {
	defer close(b.ended)
	for {
		for e, err := range events {
			if errors.Is(err, memberlist.ErrShutdown) {
				return
			}
			if err == nil && e.Event == memberlist.NodeJoin {
				b.greet(e.Node)
			}
		}
		var members []*memberlist.Node
		members, events = b.list.Subscribe(context.Background()) // the loop has fallen behind
		for _, n := range members {
			b.greet(n)
		}
	}
}

// greet tells a member which message was the last, because the member may be back from a long outage.
func (b *Bus) greet(n *memberlist.Node) {
	const greetings = 4
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.own.last > 0 && n.Name != b.own.name {
		packet := append([]byte(magic), b.own.greeting(time.Now()).encode()...)
		b.startWrite(target{n, greetings}, packet, math.MaxUint64)
	}
}
