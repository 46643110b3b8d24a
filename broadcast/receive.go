package broadcast

import (
	"bytes"
	"time"

	"github.com/swimguard/memberlist"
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
	for _, r := range d.bus.handle(records) {
		if receive := d.bus.options.Receive; receive != nil {
			receive(r.name, bytes.Clone(r.payload))
		}
	}
}

// handle forwards the new records of a packet, and returns the messages among them.
func (b *Bus) handle(records []byte) (messages []record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for len(records) > 0 {
		r, rest, ok := decode(records)
		if !ok {
			b.stats.Malformed++
			break
		}
		records = rest
		if r.name == b.own.name { // also from the process before this one
			continue
		}
		isNew, awaits := b.history.note(now, r)
		if awaits {
			wake(b.awaited)
		}
		if isNew && r.hops > 0 {
			b.forward(r)
		}
		if isNew && r.kind == kindMessage {
			b.stats.Received++
			messages = append(messages, r)
		}
	}
	return messages
}

// forward queues the record of another member. The caller must hold mu.
func (b *Bus) forward(r record) {
	if b.outbox.bytes >= maxBacklog {
		b.stats.NotForwarded++
		return
	}
	r.hops--
	b.outbox.push(r.encode())
	wake(b.queued)
}

// missLoop calls Options.Missed. It has no timer while no message is awaited.
func (b *Bus) missLoop() {
	const step = patience / 4
	var timer <-chan time.Time
	for {
		select {
		case <-b.ended:
			return
		case <-b.awaited:
			if timer == nil {
				timer = time.After(step)
			}
		case <-timer:
			timer = nil
			if b.reportMissed() {
				timer = time.After(step)
			}
		}
	}
}

func (b *Bus) reportMissed() (more bool) {
	b.mu.Lock()
	names, more := b.history.expire(time.Now())
	b.stats.Missed += uint64(len(names))
	b.mu.Unlock()
	for _, name := range names {
		if b.options.Missed != nil && !b.isShutDown() {
			b.options.Missed(name)
		}
	}
	return more
}
