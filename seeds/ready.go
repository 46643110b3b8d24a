package seeds

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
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
// A node that is not among its seeds, or that a seed refuses, stays unready until it has joined. ready runs on the
// goroutine of Follow, so use an atomic flag:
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
	ready func()    // nil once it has been called
	since time.Time // of the start, or of the last sign that another node runs
}

// joinFailed notes whether one of the addresses has accepted a connection.
func (r *readiness) joinFailed(err error) {
	var join *memberlist.JoinError
	if errors.As(err, &join) && slices.ContainsFunc(join.Failures, hasConnected) {
		r.since = time.Now()
	}
}

func hasConnected(f memberlist.JoinFailure) bool {
	var op *net.OpError
	return !f.Unresolved && (!errors.As(f.Err, &op) || op.Op != "dial")
}

// update follows a round. isMember is the result of LookupSeeds, and complete says that the source has not failed.
// untried says that addresses wait for their first attempt.
func (r *readiness) update(members int, isMember map[string]bool, complete, untried bool) {
	var own, others, unresolved int
	for address, member := range isMember {
		switch {
		case member:
			own++
		case isHostName(address):
			unresolved++
		default:
			others++
		}
	}
	onlyOne := complete && others+unresolved == 0
	mayBeFirst := (own > 0 || others == 0) && !untried && time.Since(r.since) >= aloneFor
	if r.ready != nil && (members > 1 || onlyOne || mayBeFirst) {
		r.ready()
		r.ready = nil
	}
}
