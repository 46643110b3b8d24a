// Package streamlimit limits how many streams do something expensive at a time.
package streamlimit

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
)

// Slots is a semaphore for streams, with a limit per host. A slow stream is closed when another
// stream needs its slot, so that slow or idle connections cannot lock members out.
type Slots struct {
	Most      int // slots in total
	PerSource int // slots for one host; streams from an unknown host have no such limit
	Spare     int // extra slots beyond Most, only for known hosts that hold no slot yet

	mu      sync.Mutex // no other lock is taken under it
	taken   []*Slot
	waiting []*Slot
}

// Slot is one stream's share of the limit.
type Slot struct {
	source   netip.Addr
	conn     net.Conn
	received rate.Window   // bytes received in the current window of slotWindow
	given    chan struct{} // closed when a waiting stream gets the slot
}

const (
	// A stream keeps its slot for at least slotWindow. After that, a waiting stream can take the
	// slot if the holder receives less than minSlotBytes per slotWindow.
	slotWindow   = time.Second
	minSlotBytes = 64 << 10
)

// slow reports whether less than minSlotBytes arrived in the last full window, or nothing has
// arrived for a second or longer.
func (t *Slot) slow(now time.Time) bool {
	counted := now.Sub(t.received.Since)
	trickles := counted >= slotWindow && t.received.Count < minSlotBytes
	silent := counted >= 2*slotWindow
	return trickles || silent
}

// TryTake returns a slot, or nil if none is free. In that case it closes a slow stream, if there is
// one, so that a slot is free soon.
func (p *Slots) TryTake(conn net.Conn, source netip.Addr) *Slot {
	t := &Slot{source: source, conn: conn}
	p.mu.Lock()
	ok := p.give(t)
	p.mu.Unlock()
	if !ok {
		p.closeSlow(t)
		return nil
	}
	return t
}

// Take waits for a slot. It returns nil if the timeout passes or ctx ends first.
func (p *Slots) Take(ctx context.Context, conn net.Conn, source netip.Addr, timeout time.Duration) *Slot {
	t := &Slot{source: source, conn: conn, given: make(chan struct{})}
	p.mu.Lock()
	if p.give(t) {
		p.mu.Unlock()
		return t
	}
	p.waiting = append(p.waiting, t)
	p.mu.Unlock()

	deadline := time.NewTimer(timeout)
	defer deadline.Stop()
	check := time.NewTicker(slotWindow / 8)
	defer check.Stop()
	for {
		select {
		case <-t.given:
			return t
		case <-check.C:
			p.closeSlow(t)
		case <-deadline.C:
			p.Leave(t)
			return nil
		case <-ctx.Done():
			p.Leave(t)
			return nil
		}
	}
}

// give marks t as taken if the limits allow it. The caller holds p.mu.
func (p *Slots) give(t *Slot) bool {
	most := p.Most
	has := p.takenBy(t.source)
	if has == 0 && t.source.IsValid() {
		most += p.Spare
	}
	if len(p.taken) >= most || has >= p.PerSource {
		return false
	}
	t.received.Since = time.Now()
	p.taken = append(p.taken, t)
	return true
}

// takenBy returns how many slots a host holds. The caller holds p.mu.
func (p *Slots) takenBy(source netip.Addr) (n int) {
	for _, t := range p.taken {
		if t.source == source && source.IsValid() {
			n++
		}
	}
	return n
}

// closeSlow closes one slow stream whose slot t could then take.
func (p *Slots) closeSlow(t *Slot) {
	now := time.Now()
	p.mu.Lock()
	own := p.takenBy(t.source) >= p.PerSource // then t may only replace a stream of its host
	i := slices.IndexFunc(p.taken, func(other *Slot) bool { return other.slow(now) && (!own || other.source == t.source) })
	var slow net.Conn
	if i >= 0 {
		slow = p.taken[i].conn
	}
	p.mu.Unlock()
	if slow != nil {
		slow.Close()
	}
}

// Received records that n bytes have arrived on the stream that holds t.
func (p *Slots) Received(t *Slot, n int) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	t.received.Renew(now, slotWindow)
	t.received.Count += n
}

// Leave releases a slot, or ends the wait for one. The next slot goes to the host with the fewest
// active and waiting streams, so that a host with many streams does not delay the others.
func (p *Slots) Leave(t *Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	is := func(other *Slot) bool { return other == t }
	p.taken = slices.DeleteFunc(p.taken, is)
	p.waiting = slices.DeleteFunc(p.waiting, is)
	if len(p.waiting) == 0 {
		return
	}
	streams := map[netip.Addr]int{}
	for _, other := range slices.Concat(p.taken, p.waiting) {
		streams[other.source]++
	}
	slices.SortStableFunc(p.waiting, func(a, b *Slot) int { return streams[a.source] - streams[b.source] })
	p.waiting = slices.DeleteFunc(p.waiting, func(next *Slot) bool {
		if !p.give(next) {
			return false
		}
		close(next.given)
		return true
	})
}

// Len returns how many slots are taken.
func (p *Slots) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.taken)
}

// HostOf returns the key that identifies a host in per-host limits: its IPv4 address, or the /64
// prefix of its IPv6 address, because a host may use any address in its /64.
func HostOf(a netip.Addr) netip.Addr {
	a = a.Unmap()
	if a.Is6() {
		p, _ := a.Prefix(64) // removes the zone; cannot fail
		a = p.Addr()
	}
	return a
}
