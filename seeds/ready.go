package seeds

import (
	"time"

	"github.com/swimguard/memberlist/internal/peek"
)

// OnReady makes Follow call ready once, when the node has joined or appears to be the first member. Let a readiness
// probe fail until then, because a node that has not joined lists only itself. The node is ready
//
//   - when it has another member;
//   - when the source names no address but the node's own;
//   - when no other address has accepted a connection for a minute, if the source also names the node itself, or
//     has no address at all. So neither a first start nor the loss of all members hangs, even if the others start only
//     after this node is ready. The minute outlasts a DNS cache of 30 s, and is extended until each address has been tried.
//
// A load balancer that leads to the node itself may lead to others next time, so the node tries it for that minute.
// A node that is not among its seeds, or that a seed refuses, stays unready until it has joined. So in Kubernetes the
// seed must be a headless Service: a cluster IP leads only to ready pods.
//
// ready runs on the goroutine of Follow, so use an atomic flag:
//
//	var joined atomic.Bool // the probe answers 503 while this is false
//	go seeds.Follow(ctx, list, source, seeds.OnReady(func() { joined.Store(true) }))
//
// For faults after the join, the probe can also check [memberlist.Memberlist.Status].
func OnReady(ready func()) Option { return func(f *follower) { f.readiness.ready = ready } }

// aloneFor is how long a node that may be the first waits for others.
const aloneFor = time.Minute

// readiness decides when OnReady's function is called.
type readiness struct {
	ready  func() // nil once it has been called
	node   peek.Seeds
	began  time.Time
	warned bool
}

// balancers returns the addresses that have led a waiting node to itself, and may lead to another node next time.
func (r *readiness) balancers(members int, isMember map[string]bool) (found []string) {
	if r.ready == nil || members > 1 {
		return nil
	}
	for address, member := range isMember {
		if member && !r.node.IsOwnAddress(address) {
			found = append(found, address)
		}
	}
	return found
}

// update follows a round. isMember is the result of LookupSeeds, and complete says that the source has not failed.
// untried says that addresses wait for their first attempt.
func (r *readiness) update(members int, isMember map[string]bool, complete, untried bool) {
	if r.ready == nil {
		return
	}
	var own, perhapsOwn, others int
	for address, member := range isMember {
		switch isOwn := r.node.IsOwnAddress(address); {
		case member && isOwn:
			own++
		case member || isOwn: // a balancer, or a loopback address at which this node does not listen
			perhapsOwn++
		case !isHostName(address):
			others++
		}
	}
	onlyOne := complete && own == len(isMember)
	mayBeFirst := own+perhapsOwn > 0 || others == 0
	hasWaited := !untried && time.Since(r.began) >= aloneFor
	nobodyRuns := hasWaited && time.Since(r.node.LastRefusal()) >= aloneFor
	switch {
	case members > 1, onlyOne, mayBeFirst && nobodyRuns:
		r.ready()
		r.ready = nil
	case nobodyRuns && !r.warned:
		r.warned = true
		r.node.WarnNotReady()
	}
}
