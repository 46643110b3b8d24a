package hub

// Anybody who can reach the port can open connections and begin TLS handshakes. This file keeps
// that from using up memory and CPU time, or from locking members out: it bounds the inbound
// connections, and rate-limits the handshakes of each host.

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
)

const (
	// maxWaiting bounds the inbound connections that are still in their handshake, and maxAdmitted
	// the accepted ones that carry packets. Streams have their own limits in the library.
	maxWaiting  = 512
	maxAdmitted = 4096

	// connsPerMember is how many connections one member may need at once. A full connSet evicts its
	// oldest connection, unless some host has more than this many.
	connsPerMember = 8

	// A host without an accepted connection may begin handshakeBurst handshakes at once, and then
	// one every handshakeInterval. So a non-member's host can use about 2 % of a CPU, or ten times
	// as much with P-521 keys.
	handshakeInterval = 50 * time.Millisecond
	handshakeBurst    = 256

	// maxLimitedHosts bounds the hosts that have a handshake rate limiter.
	maxLimitedHosts = 4096
)

// inboundConns tracks and bounds the connections that other hosts have dialed.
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

// resetLimiter resets the rate limit of a host after one of its handshakes has succeeded.
func (all *inboundConns) resetLimiter(host netip.Addr) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.limiters, host)
}

// move takes g out of its present set, and adds it to another set unless that is nil.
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

// connSet is a bounded set of inbound connections. When it is full, a new connection evicts the
// oldest one of the host that has the most. The new connection is never refused, because idle
// connections could then keep members out.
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
