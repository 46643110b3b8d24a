package broadcast

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
)

// sendLoop runs the steps of the core. It has no timer while nothing is due.
func (b *Bus) sendLoop() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	records := layer.Of(b.list).FollowRecords(ctx)
	var lostRead time.Time
	for {
		var timer <-chan time.Time
		if len(records.Take()) > 0 {
			b.hasEvent.Store(true)
		}
		if !b.isUnused() {
			hasChanged := b.hasEvent.Swap(false)
			if hasChanged {
				b.setMembers(layer.Members(b.list), b.list.RunningMembers())
			}
			if hasChanged || time.Since(lostRead) >= tickInterval { // Forget and HealTimeout cause no change
				lostRead = time.Now()
				b.readLost()
			}
			if due, ok := b.step(); ok {
				timer = time.After(time.Until(due))
			}
		}
		select {
		case <-b.ended:
			return
		case <-b.input:
		case <-records.Ready():
		case <-timer:
		}
	}
}

func (b *Bus) isUnused() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.isUnused()
}

func (b *Bus) setMembers(listed, running []*memberlist.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.setMembers(time.Now(), listed, running)
}

func (b *Bus) readLost() {
	nodes, cluster := layer.Of(b.list).LostMembers()
	lost := make([]*memberlist.Node, len(nodes))
	for i, n := range nodes {
		lost[i] = (*memberlist.Node)(n)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.lost = lostMembers{lost, cluster}
}

// step carries out one step, and returns when the next one is due, if ever.
func (b *Bus) step() (time.Time, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.unreceived = len(b.backlog.records)
	for _, s := range b.core.step(time.Now()) {
		if b.writes.begin(s.write) {
			go b.write(s)
		} else {
			b.core.stats.NotWritten += uint64(len(s.packets))
		}
	}
	if len(b.core.history.missed) > 0 {
		wake(b.missed)
	}
	wake(b.counted) // every sent or received message leads to a step
	return b.core.next()
}

// write has a goroutine of its own, because a dial or a custom transport may block for one member.
func (b *Bus) write(s send) {
	transmit := b.list.SendBestEffort
	if s.overTCP {
		transmit = b.list.SendReliable
	}
	var failed uint64
	for _, packet := range s.packets {
		if transmit(s.node, packet) != nil {
			failed++
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writes.end(s.write)
	b.core.stats.NotWritten += failed
	if s.overTCP {
		b.core.wroteOverTCP(time.Now(), s.to, failed == 0)
	}
}

// memberLoop follows the events, and ends the other loops after Shutdown.
func (b *Bus) memberLoop(events iter.Seq2[memberlist.NodeEvent, error]) {
	defer b.end()
	for {
		for e, err := range events {
			switch {
			case errors.Is(err, memberlist.ErrShutdown):
				return
			case err == nil && e.Event == memberlist.NodeJoin:
				b.membersChanged(e.Node)
			case err == nil && e.Event == memberlist.NodeLeave:
				b.recordDeparture(e.Node)
				b.membersChanged()
			default:
				b.membersChanged()
			}
		}
		var members []*memberlist.Node
		members, events = b.list.Subscribe(context.Background()) // the loop has fallen behind
		b.membersChanged(members...)
	}
}

func (b *Bus) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog = backlog{}
	close(b.ended)
}

func (b *Bus) membersChanged(joined ...*memberlist.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range joined {
		b.core.greet(time.Now(), n)
	}
	b.hasEvent.Store(true)
	wake(b.input)
}

// recordDeparture is needed while the core has no members yet, because the first message may come from one that has left.
func (b *Bus) recordDeparture(n *memberlist.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.roster.depart(time.Now(), n)
}
