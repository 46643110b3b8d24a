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
	// maxLinks bounds the active links and, separately, the retired ones. At the limit, each new
	// link closes an old one.
	maxLinks = 4096

	// queueBytes bounds the queue of one link, and allQueueBytes all queues together. A link with
	// less than queueReserve bytes queued always accepts a packet, so that members that do not read
	// cannot block the pings to other members.
	queueBytes    = 512 << 10
	allQueueBytes = 32 << 20
	queueReserve  = 4 << 10

	// packetCost is the memory overhead of a queued packet, in bytes.
	packetCost = 64
)

// links holds the active link for each address, and the retired links, which take no new packets.
type links struct {
	mu        sync.Mutex // also guards most fields of each link
	byAddress map[memberlist.Address]*link
	retired   map[*link]bool // retired links that have not ended yet
	queued    int            // bytes in the queues of all links
}

// Write queues a packet, and never blocks. After a failed dial to the address, it returns the
// dial's error until redialDelay has passed.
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
			b = slices.Clone(b) // lets the caller's buffer, which may be much larger, be freed
		}
		l.queue = append(l.queue, b)
		l.queued += cost
		all.queued += cost
	}
	return l.used, nil
}

// Borrow returns the connection that carries the packets to a node, so that QUIC can open a stream
// on it. If the link expires meanwhile, it stays open until release is called, but at most for
// Grace.
func (h *Hub) Borrow(ctx context.Context, to memberlist.Address) (conn net.Conn, release func(), err error) {
	h.links.mu.Lock()
	l, err := h.linkTo(to)
	if l != nil && err != nil { // a stream redials at once, without waiting for redialDelay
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

// leastNeeded picks the link to evict: the one unused for longest. It prefers links without a
// connection, so that forged addresses do not displace members. mu must be held.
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

// retire stops l from taking new packets, which then start a new link. l sends what it has queued,
// and ends. mu must be held.
func (all *links) retire(l *link) {
	if all.byAddress[l.to] == l {
		delete(all.byAddress, l.to)
	}
	l.wake()
	if l.retired {
		return
	}
	// Bound the retired links too, because the other end controls how soon a link retires and how
	// long it then stays open.
	if len(all.retired) >= maxLinks {
		for other := range all.retired {
			other.cancel()
			delete(all.retired, other)
			break
		}
	}
	l.retired, all.retired[l] = true, true
}

// end removes a link that has finished, and drops its queued packets.
func (all *links) end(l *link) {
	all.take(l, true)
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.retired, l)
}

// retireAll retires every active link, and returns those whose dial has not failed.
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

// retireStale is called when the node at addr has connected to this one. It retires the links to
// addr that have failed or lead to an earlier process. Otherwise a restarted member would get no
// acks at first, and would suspect healthy members.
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

// take removes and returns the queued packets of l, and retires l if retire is set. last reports
// that l is retired, so no more packets will follow.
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
