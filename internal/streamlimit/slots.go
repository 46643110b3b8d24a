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

// Slots is a fixed number of places, each for one stream. A slow stream loses its place when
// another stream waits.
type Slots struct {
	Most      int // in all
	PerSource int // for the streams from one host; unknown hosts have no limit
	Spare     int // beyond Most, one each for known hosts that have no place

	mu      sync.Mutex // leaf
	taken   []*Slot
	waiting []*Slot
}

// Slot belongs to one stream.
type Slot struct {
	source   netip.Addr
	conn     net.Conn
	received rate.Window   // bytes
	given    chan struct{} // closed when a stream that waited has got the place
}

const (
	// slotWindow is how long a stream keeps its place for certain. After that it loses the
	// place to one that waits, if the other end has sent less than minSlotBytes since.
	slotWindow   = time.Second
	minSlotBytes = 64 << 10
)

// slow reports whether less than minSlotBytes arrived in the last second that was counted, or
// nothing has arrived for a second or longer.
func (t *Slot) slow(now time.Time) bool {
	counted := now.Sub(t.received.Since)
	trickles := counted >= slotWindow && t.received.Count < minSlotBytes
	silent := counted >= 2*slotWindow
	return trickles || silent
}

// TryTake returns a place, or nil if there is none. In that case it closes a slow stream, so
// that there is one soon.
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

// Take waits for a place. It returns nil if there is none before the timeout, or before ctx
// ends.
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

// give makes t a taken place if there is room. The caller holds p.mu.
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

// takenBy returns how many places a host has. The caller holds p.mu.
func (p *Slots) takenBy(source netip.Addr) (n int) {
	for _, t := range p.taken {
		if t.source == source && source.IsValid() {
			n++
		}
	}
	return n
}

// closeSlow closes a slow stream whose place t could have.
func (p *Slots) closeSlow(t *Slot) {
	now := time.Now()
	p.mu.Lock()
	own := p.takenBy(t.source) >= p.PerSource // then t can only have a place of its own host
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

// Received counts bytes that arrived on the stream of a place.
func (p *Slots) Received(t *Slot, n int) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	t.received.Renew(now, slotWindow)
	t.received.Count += n
}

// Leave gives back a place, or ends the wait for one. The next place goes to the host with the
// fewest streams here, so that a host with many delays no other.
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

// Len returns how many places are taken.
func (p *Slots) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.taken)
}

// HostOf returns the address by which limits count a host: its IPv4 address, or the /64 of its
// IPv6 address, because a host may use any address in that.
func HostOf(a netip.Addr) netip.Addr {
	a = a.Unmap()
	if a.Is6() {
		p, _ := a.Prefix(64) // removes the zone; cannot fail
		a = p.Addr()
	}
	return a
}
