package broadcast

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/transmit"
)

// delegate takes the packets of the Bus out of the program's messages.
type delegate struct {
	memberlist.Delegate
	bus *Bus
}

// soleDelegate serves a program that has no Delegate.
type soleDelegate struct {
	delegate
	transmit.NoBroadcasts
}

// digestingDelegate wraps a StateDigester. It is a type of its own, because a node syncs differently as soon as its
// Delegate has the method.
type digestingDelegate struct{ delegate }

func (d digestingDelegate) StateDigest() []byte {
	return d.Delegate.(memberlist.StateDigester).StateDigest()
}

func wrap(given memberlist.Delegate, b *Bus) memberlist.Delegate {
	switch d := given.(type) {
	case nil, soleDelegate:
		return soleDelegate{delegate: delegate{memberlist.NopDelegate{}, b}}
	case delegate: // the Config has served an earlier node
		return wrap(d.Delegate, b)
	case digestingDelegate:
		return wrap(d.Delegate, b)
	case memberlist.StateDigester:
		return digestingDelegate{delegate{given, b}}
	}
	return delegate{given, b}
}

func (d delegate) NotifyMsg(msg []byte) {
	records, ours := bytes.CutPrefix(msg, []byte(magic))
	if !ours {
		d.Delegate.NotifyMsg(msg)
		return
	}
	d.bus.deliver(d.bus.handle(records))
}

func (b *Bus) handle(records []byte) (messages []*record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	pushed, version := b.core.outbox.pushed, b.core.history.version
	messages = b.core.handle(time.Now(), records)
	onlyCopies := b.core.outbox.pushed == pushed && b.core.history.version == version && len(b.core.controls) == 0
	if len(messages) > 0 || !onlyCopies {
		wake(b.input)
	}
	return messages
}

// deliver makes one call of Receive at a time, although each repair over TCP has a goroutine of its own.
func (b *Bus) deliver(messages []*record) {
	if len(messages) == 0 || b.options.Receive == nil {
		return
	}
	select {
	case b.receiving <- struct{}{}:
	case <-b.ended:
		return
	}
	defer func() { <-b.receiving }()
	for _, r := range messages {
		b.options.Receive(r.name, bytes.Clone(r.payload))
	}
}

// missLoop calls Options.Missed.
func (b *Bus) missLoop() {
	for {
		select {
		case <-b.ended:
			return
		case <-b.missed:
		}
		for _, name := range b.takeMissed() {
			logs.Of(b.list).Write(logs.BroadcastMissed, name)
			if b.options.Missed != nil && !b.isShutDown() {
				b.options.Missed(name)
			}
		}
	}
}

func (b *Bus) takeMissed() (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	names = slices.Sorted(maps.Keys(b.core.history.missed))
	clear(b.core.history.missed)
	b.core.stats.Missed += uint64(len(names))
	wake(b.counted)
	return names
}
