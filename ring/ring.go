// Package ring shards keys over the members of a [memberlist.Memberlist] by consistent hashing.
//
//	shards := ring.New(list, ring.Options{})
//	if owner := shards.Owner(key); owner != nil {
//		forward(owner, key)
//	}
//
// Members with the same list agree on the owners without a message, and a member that joins or goes
// moves only its own keys. The method is rendezvous hashing over the names. It never changes
// between releases, and module view chooses the same owners among the same members, except for the
// empty key, which is its leader's.
//
// The list is eventually consistent, so just after a change, and during a partition, two members
// can own one key. That also holds while Config.FlapHold hides a flapping member, or the others
// avoid one that loses packets or keeps pausing. Such a member still lists itself. A cache
// tolerates that. For a single writer use module view.
//
// With package serf, pass Serf.Memberlist(), and read tags with serf.TagsOf. The other members may
// run hashicorp/memberlist.
package ring

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
)

// Options are the settings of a Ring. The zero value works. All members should have the same.
type Options struct {
	// Filter reports whether a member takes keys, for example by a role or a warm-up flag in its
	// metadata. Nil admits all. It is called for each member after each change of the list, so it
	// must be quick, and depend on the node alone.
	Filter func(*memberlist.Node) bool

	// KeepSuspects lets a suspect keep its keys until it is declared dead. That suits data that is
	// costly to move.
	//
	// Otherwise its keys go to other members until it refutes, or, if it is suspected repeatedly,
	// until it has been stable for a while. Suspects still keep their keys if they are more than
	// half of the members, or if Filter admits no other member.
	KeepSuspects bool
}

// Ring follows a Memberlist, a moment behind its method Members, so a slow EventDelegate delays it
// too. All methods may be called from any goroutine. The nodes that they return are shared, and
// must not be modified.
type Ring struct {
	now   atomic.Pointer[state]
	ended context.Context
	end   context.CancelCauseFunc
}

type state struct {
	*Snapshot
	changed chan struct{} // closed when a later state has different owners
}

// New returns a ring of the present members. It follows list in the background, until Close or the
// Shutdown of list. After that it keeps its last owners.
func New(list *memberlist.Memberlist, o Options) *Ring {
	r := new(Ring)
	r.ended, r.end = context.WithCancelCause(context.Background())
	r.now.Store(&state{NewSnapshot(o.choose(layer.Members(list))), make(chan struct{})})
	lists := make(chan []*memberlist.Node)
	go r.follow(lists, o, list.Explain)
	go func() {
		defer close(lists)
		for members, err := range list.FollowMembers(r.ended) {
			if err != nil {
				r.end(err)
				return
			}
			lists <- members
		}
	}()
	return r
}

// follow publishes new owners for each member list that it receives, and whenever the record of a
// past suspicion expires.
func (r *Ring) follow(lists <-chan []*memberlist.Node, o Options, explain explainer) {
	var members []*memberlist.Node
	var recent suspicions
	for {
		select {
		case next, ok := <-lists:
			if !ok {
				return
			}
			members = next
		case <-recent.nextExpiry():
		}
		if !o.KeepSuspects {
			recent = recent.after(time.Now(), members)
			recent.dismissStreaks(explain)
		}
		r.publish(NewSnapshot(recent.withoutRelapsed(o.choose(slices.Clone(members)), len(members))))
	}
}

// choose returns the members that take keys. It modifies the slice.
//
// If more than half of the members are suspect, the fault is probably this node's, so they keep
// their keys. Exactly half is not enough, so that a cluster of two fails over at once.
func (o Options) choose(members []*memberlist.Node) []*memberlist.Node {
	keepSuspects := o.KeepSuspects || 2*countSuspects(members) > len(members)
	if o.Filter != nil {
		members = slices.DeleteFunc(members, func(n *memberlist.Node) bool { return !o.Filter(n) })
	}
	if keepSuspects || countSuspects(members) == len(members) {
		return members
	}
	return slices.DeleteFunc(members, isSuspect)
}

func isSuspect(n *memberlist.Node) bool { return n.State == memberlist.StateSuspect }

func countSuspects(members []*memberlist.Node) (n int) {
	for _, m := range members {
		if isSuspect(m) {
			n++
		}
	}
	return n
}

func (r *Ring) publish(s *Snapshot) {
	old := r.now.Load()
	if s.sameOwners(old.Snapshot) {
		r.now.Store(&state{s, old.changed})
		return
	}
	r.now.Store(&state{s, make(chan struct{})})
	close(old.changed)
}

// Snapshot returns the present owners, for several lookups that must agree.
func (r *Ring) Snapshot() *Snapshot { return r.now.Load().Snapshot }

// Owner returns the owner of a key, or nil if no member takes keys. It takes no lock and allocates
// nothing.
func (r *Ring) Owner(key string) *memberlist.Node { return r.Snapshot().Owner(key) }

// Owners returns up to n members for the replicas of a key: the owner, and those that follow if it
// goes.
func (r *Ring) Owners(key string, n int) []*memberlist.Node { return r.Snapshot().Owners(key, n) }

// Changes yields the present owners, and new ones whenever an owner comes or goes, or changes its
// address or metadata. A slow loop gets the newest. The last iteration yields an error: the cause
// of ctx, or memberlist.ErrShutdown, also after Close.
func (r *Ring) Changes(ctx context.Context) iter.Seq2[*Snapshot, error] {
	return func(yield func(*Snapshot, error) bool) {
		for ctx.Err() == nil {
			if r.ended.Err() != nil {
				yield(nil, context.Cause(r.ended))
				return
			}
			s := r.now.Load()
			if !yield(s.Snapshot, nil) {
				return
			}
			select {
			case <-s.changed:
			case <-ctx.Done():
			case <-r.ended.Done():
			}
		}
		yield(nil, context.Cause(ctx))
	}
}

// Close stops following the list. It is needed only if the Memberlist outlives the ring.
func (r *Ring) Close() { r.end(memberlist.ErrShutdown) }
