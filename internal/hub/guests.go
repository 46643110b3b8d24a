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

	// connsPerMember is how many connections a member may need at once. A full room does not single out
	// a host with no more than that.
	connsPerMember = 8

	// A host from which no packets come may begin a handshake every handshakeInterval, and
	// handshakeBurst at once. So a non-member's host takes about 2 % of a processor, and ten times as much with P-521.
	handshakeInterval = 50 * time.Millisecond
	handshakeBurst    = 256

	// maxLimitedHosts bounds the hosts whose pace is remembered.
	maxLimitedHosts = 4096
)

// inboundConns bounds the connections that others have dialed.
type inboundConns struct {
	mu                sync.Mutex
	waiting, admitted connSet
	limiters          map[netip.Addr]rate.Limiter
}

func newInboundConns() inboundConns {
	return inboundConns{
		waiting:  connSet{size: maxWaiting, byHost: map[netip.Addr]int{}},
		admitted: connSet{size: maxAdmitted, byHost: map[netip.Addr]int{}},
		limiters: map[netip.Addr]rate.Limiter{},
	}
}

// allows reports whether a host may begin a handshake now.
func (all *inboundConns) allows(host netip.Addr) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.limiters) >= maxLimitedHosts {
		clear(all.limiters)
	}
	limiter := all.limiters[host]
	ok := limiter.Take(time.Now(), handshakeInterval, handshakeBurst*handshakeInterval)
	all.limiters[host] = limiter
	return ok
}

// resetLimiter forgets the handshakes of a host, because one has succeeded.
func (all *inboundConns) resetLimiter(host netip.Addr) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.limiters, host)
}

// move takes g out of its room, and puts it into another unless that is nil.
func (all *inboundConns) move(g *Guest, to *connSet) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if g.set != nil {
		g.set.remove(g)
	}
	if to != nil && g.Context.Err() == nil {
		to.add(g)
	}
}

// connSet holds a bounded number of guests. A full room ends the oldest guest of the host that has
// the most. It never refuses the newest, because then idle connections could keep members out.
type connSet struct {
	size   int
	conns  []*Guest // oldest first
	byHost map[netip.Addr]int
}

func (r *connSet) add(g *Guest) {
	if len(r.conns) == r.size {
		out, most := r.conns[0], connsPerMember
		for _, other := range r.conns {
			if n := r.byHost[other.host]; n > most {
				out, most = other, n
			}
		}
		r.remove(out)
		out.cancel(ErrCrowded)
	}
	g.set = r
	r.conns = append(r.conns, g)
	r.byHost[g.host]++
}

func (r *connSet) remove(g *Guest) {
	i := slices.Index(r.conns, g)
	g.set = nil
	r.conns = slices.Delete(r.conns, i, i+1)
	r.byHost[g.host]--
	if r.byHost[g.host] == 0 {
		delete(r.byHost, g.host)
	}
}
