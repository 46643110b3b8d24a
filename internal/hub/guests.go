package hub

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
)

const (
	// maxWaiting bounds the connections in their handshake, and maxAdmitted those that bring
	// packets. The library bounds streams.
	maxWaiting  = 512
	maxAdmitted = 4096

	// fewGuests is how many connections a member may need at once. A full room does not single out
	// a host with no more than that.
	fewGuests = 8

	// A host from which no packets come may begin a handshake every handshakePause, and
	// handshakeBurst at once. So a non-member's host takes about 2 % of a processor, and ten times as much with P-521.
	handshakePause = 50 * time.Millisecond
	handshakeBurst = 256

	// maxPaced bounds the hosts whose pace is remembered.
	maxPaced = 4096
)

// guests bounds the connections that others have dialed.
type guests struct {
	mu                sync.Mutex
	waiting, admitted room
	paces             map[netip.Addr]rate.Limiter
}

func newGuests() guests {
	return guests{
		waiting:  room{size: maxWaiting, byHost: map[netip.Addr]int{}},
		admitted: room{size: maxAdmitted, byHost: map[netip.Addr]int{}},
		paces:    map[netip.Addr]rate.Limiter{},
	}
}

// allows reports whether a host may begin a handshake now.
func (all *guests) allows(host netip.Addr) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.paces) >= maxPaced {
		clear(all.paces)
	}
	pace := all.paces[host]
	ok := pace.Take(time.Now(), handshakePause, handshakeBurst*handshakePause)
	all.paces[host] = pace
	return ok
}

// forgive forgets the handshakes of a host, because one has succeeded.
func (all *guests) forgive(host netip.Addr) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.paces, host)
}

// move takes g out of its room, and puts it into another unless that is nil.
func (all *guests) move(g *Guest, to *room) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if g.room != nil {
		g.room.remove(g)
	}
	if to != nil && g.Context.Err() == nil {
		to.add(g)
	}
}

// room holds a bounded number of guests. A full room ends the oldest guest of the host that has
// the most. It never refuses the newest, because then idle connections could keep members out.
type room struct {
	size   int
	guests []*Guest // oldest first
	byHost map[netip.Addr]int
}

func (r *room) add(g *Guest) {
	if len(r.guests) == r.size {
		out, most := r.guests[0], fewGuests
		for _, other := range r.guests {
			if n := r.byHost[other.host]; n > most {
				out, most = other, n
			}
		}
		r.remove(out)
		out.cancel(ErrCrowded)
	}
	g.room = r
	r.guests = append(r.guests, g)
	r.byHost[g.host]++
}

func (r *room) remove(g *Guest) {
	i := slices.Index(r.guests, g)
	g.room = nil
	r.guests = slices.Delete(r.guests, i, i+1)
	r.byHost[g.host]--
	if r.byHost[g.host] == 0 {
		delete(r.byHost, g.host)
	}
}
