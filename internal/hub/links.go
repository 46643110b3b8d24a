package hub

import (
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

const (
	// maxLinks bounds the links. Beyond it, each new link closes an old one: see leastNeeded. It bounds the retired links too.
	maxLinks = 4096

	// Bounds on the bytes that wait for one link and for all. A link with less than queueReserve
	// always takes a packet, so that members that do not read cannot block the pings to other members.
	queueBytes    = 512 << 10
	allQueueBytes = 32 << 20
	queueReserve  = 4 << 10

	// packetCost is what a waiting packet takes in memory besides its bytes.
	packetCost = 64
)

// links holds the link that takes the packets for each address.
type links struct {
	mu        sync.Mutex // guards the links' fields too
	byAddress map[memberlist.Address]*link
	retired   map[*link]bool // retired links that have not ended yet
	queued    int            // bytes
}

// Write queues a packet, and never blocks. For redialDelay after a failed dial it returns that error.
func (h *Hub) Write(b []byte, to memberlist.Address) (time.Time, error) {
	if len(b) > math.MaxUint16 {
		return time.Time{}, fmt.Errorf("%w: %d bytes, at most %d", memberlist.ErrMessageTooLarge, len(b), math.MaxUint16)
	}
	all := &h.links
	cost := len(b) + packetCost
	all.mu.Lock()
	defer all.mu.Unlock()
	l, err := h.linkTo(to)
	if err != nil {
		return time.Time{}, err
	}
	if l.queued >= queueReserve && (l.queued+cost > queueBytes || all.queued+cost > allQueueBytes) {
		return time.Time{}, errQueueFull
	}
	if len(b) > 0 { // length 0 would ask for a receipt
		if l.queued > 0 && len(b) < queueReserve/8 {
			b = slices.Clone(b) // a short packet may keep a much larger block alive
		}
		l.queue = append(l.queue, b)
		l.queued += cost
		all.queued += cost
	}
	return l.used, nil
}

// Borrow returns the connection that carries the packets to a node, so that QUIC can open a stream
// in it. A link whose time is over waits up to Grace for the call of release.
func (h *Hub) Borrow(ctx context.Context, to memberlist.Address) (conn net.Conn, release func(), err error) {
	h.links.mu.Lock()
	l, err := h.linkTo(to)
	if l != nil && err != nil { // a stream does not wait for the end of redialDelay
		h.links.retire(l)
		l, err = h.linkTo(to)
	}
	if err == nil {
		l.busy.Enter()
	}
	h.links.mu.Unlock()
	if err != nil {
		return nil, nil, err
	}
	select {
	case <-l.dialed:
		err = l.err
	case <-ctx.Done():
		err = fmt.Errorf("no connection to %s: %w", to.Addr, ctx.Err())
	}
	if err != nil {
		l.busy.Leave()
		return nil, nil, err
	}
	return l.conn, l.busy.Leave, nil
}

// linkTo finds or starts a link, and wakes it. links.mu must be held.
func (h *Hub) linkTo(to memberlist.Address) (*link, error) {
	if h.closing.Load() {
		return nil, net.ErrClosed
	}
	if h.trust == nil || h.trust.verify == nil {
		to.Name = "" // nothing checks the name, so one connection serves all names
	}
	all := &h.links
	l := all.byAddress[to]
	if l == nil || l.ctx.Err() != nil {
		if l == nil && len(all.byAddress) >= maxLinks {
			old := all.leastNeeded()
			all.retire(old)
			old.cancel()
		}
		l = newLink(h, to)
		all.byAddress[to] = l
		h.Go(l.run)
	}
	l.used = time.Now()
	l.wake()
	return l, l.err
}

// leastNeeded returns the link that has been unused for longest. Links without a connection come
// first, so that invented addresses do not displace members. mu must be held.
func (all *links) leastNeeded() (least *link) {
	for _, l := range all.byAddress {
		switch {
		case least == nil, l.conn == nil && least.conn != nil:
			least = l
		case (l.conn == nil) == (least.conn == nil) && l.used.Before(least.used):
			least = l
		}
	}
	return least
}

// retire lets a new link take the further packets. l sends the packets in its queue, and ends. mu
// must be held.
func (all *links) retire(l *link) {
	if all.byAddress[l.to] == l {
		delete(all.byAddress, l.to)
	}
	l.wake()
	if l.retired {
		return
	}
	if len(all.retired) >= maxLinks { // the other end decides how soon a link retires, and how long it waits then
		for other := range all.retired {
			other.cancel()
			delete(all.retired, other)
			break
		}
	}
	l.retired, all.retired[l] = true, true
}

// end forgets a link and its packets.
func (all *links) end(l *link) {
	all.take(l, true)
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.retired, l)
}

// retireAll returns the links that may still send something.
func (all *links) retireAll() (sending []*link) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, l := range all.byAddress {
		all.retire(l)
		if l.err == nil {
			sending = append(sending, l)
		}
	}
	return sending
}

// retireStale retires the links to addr that have failed or lead to an earlier process. Otherwise a
// member that has restarted would get no acks at first, and would accuse healthy members.
func (all *links) retireStale(addr string, process uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for to, l := range all.byAddress {
		if to.Addr != addr {
			continue
		}
		toEarlierProcess := l.conn != nil && l.process != process
		if l.err != nil || toEarlierProcess {
			all.retire(l)
		}
	}
}

// take empties the queue of l, and retires l if retire is set. last says that no more packets will come.
func (all *links) take(l *link, retire bool) (packets [][]byte, last bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if retire {
		all.retire(l)
	}
	all.queued -= l.queued
	packets = l.queue
	l.queue = nil
	l.queued = 0
	return packets, l.retired
}
