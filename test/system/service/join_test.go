package service

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/memberlisttest"
)

// This file checks what a new replica lists when Join returns, and records who connects to whom.

const joinListsAll = "finer: Join lists all"

type joinFunc = func(ctx context.Context, addresses []string) (int, error)

// checkedJoin requires that a successful Join of a lone replica through a healthy seed lists the
// healthy replicas.
func (w *world) checkedJoin(r *replica, join joinFunc) joinFunc {
	return func(ctx context.Context, addresses []string) (int, error) {
		isAlone := r.list.NumMembers() == 1
		began := w.now()
		joined, err := join(ctx, addresses)
		if isAlone && joined > 0 {
			w.checkJoinList(r, began, addresses, joined)
		}
		return joined, err
	}
}

func (w *world) checkJoinList(r *replica, began time.Duration, addresses []string, joined int) {
	members := names(r.list.Members())
	w.mu.Lock()
	defer w.mu.Unlock()
	// The page gives a replica that long to become known.
	since := began - w.limit(30*time.Second, time.Minute)
	known := slices.DeleteFunc(w.healthy(), func(other *replica) bool { return !w.staysHealthy(other, since) })
	isAsked := func(s *replica) bool { return slices.Contains(addresses, s.address.String()) }
	seeds := slices.DeleteFunc(w.healthy(), func(s *replica) bool { return !isAsked(s) || !w.staysHealthy(s, began) })
	// Join does not say which addresses have answered, and a busy seed names another member.
	hadHealthySeed := joined > len(addresses)-len(seeds)
	wasSentToUnhealthy := slices.ContainsFunc(w.running(), func(other *replica) bool {
		return !isAsked(other) && !slices.Contains(known, other) && r.hasDialed(other, began)
	})
	isNew := r.ready >= began && r.stopping == never
	mustListAll := isNew && hadHealthySeed && !wasSentToUnhealthy && !w.hadFault(r, r.started)
	w.shares.count(joinListsAll, mustListAll)
	if !mustListAll {
		return
	}
	for _, other := range known {
		if members[other.name] {
			continue
		}
		// A seed may still be catching up. And an unhealthy replica can make it suspect a healthy
		// one, which a new member then does not add.
		isUnsure := func(s *replica) bool {
			why, _ := s.list.Explain(other.name)
			return s.peer(other).node == nil || why.State == memberlist.StateSuspect || why.Since.Sub(w.began) >= began
		}
		if !slices.ContainsFunc(seeds, isUnsure) {
			w.violate(joinListsAll, "%v has joined %v, and does not list %v", r, seeds, other)
		}
	}
}

// dialRecorder is the transport of a replica. It records when that has last dialed each address.
type dialRecorder struct {
	*memberlisttest.Transport
	replica *replica
}

func (d dialRecorder) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	d.replica.dialed.Store(to.Addr, d.replica.world.now())
	return d.Transport.DialAddressTimeout(to, timeout)
}

func (r *replica) hasDialed(other *replica, since time.Duration) bool {
	at, ok := r.dialed.Load(other.address.String())
	return ok && at.(time.Duration) >= since
}

// areConnected reports whether one of two replicas has dialed the other so recently that a member
// list may be arriving now. The caller must hold mu.
func (w *world) areConnected(a, b *replica) bool {
	since := w.now() - a.conf.TCPTimeout
	slowsTCP := func(f scenario.Fault) bool { return f.Verb != "udp" }
	if !slices.ContainsFunc(slices.Concat(w.faultsOf(a.host, since), w.faultsOf(b.host, since)), slowsTCP) {
		since = w.now() - time.Second // includes a seed's wait for its stale members
	}
	return a.hasDialed(b, since) || b.hasDialed(a, since)
}
