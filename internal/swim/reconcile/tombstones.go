package reconcile

import (
	"maps"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// The manual describes the restart of a removed member under "Joining and healing" in docs/protocol.md.

// Tombstones keep a dead member from coming back. A node that has missed a death still lists the
// member after all others have reaped (removed) it, and they would accept its record as that of a
// new member. So a node remembers the names that it has reaped, and those that were gone when it
// joined. In a delta sync it refuses such a record, and answers that the member is dead. The peer
// then suspects the member. If the member is alive, it refutes with a higher incarnation, which
// overrides the tombstone. A tombstone also tells a seed which incarnation a restarted member must
// exceed.

// tombstone remembers a member that was removed from the list, so that an outdated record cannot
// bring it back.
type tombstone struct {
	name        string
	incarnation uint32
	lifted      bool          // it refuses no record any more (ObserveReturn)
	reaped      time.Duration // when it was reaped, counted from the table's epoch
}

// A node remembers up to maxTombstones removed members. It forgets each at the first periodic
// push/pull after tombstoneTime.
const (
	maxTombstones = 4096
	tombstoneTime = 10 * time.Minute
)

// AddTombstone remembers a dead or left member that is not in the member list, unless there are
// maxTombstones already. It does nothing if periodic push/pulls are off, because only they expire
// these entries.
func (r *Reconciler) AddTombstone(now time.Time, name string, incarnation uint32) {
	if r.p.PushPullInterval <= 0 || len(name) > swim.MaxNameLen || len(r.tombstones) == maxTombstones {
		return
	}
	if r.tombstones == nil {
		r.tombstones = make(map[uint32]tombstone)
	}
	r.tombstones[table.ShortRank(name)] = tombstone{name: name, incarnation: incarnation, reaped: now.Sub(r.table.Epoch())}
}

// HasTombstone reports whether a delta sync must refuse a record, because a member of that name was
// removed from the list at that incarnation or a later one.
func (r *Reconciler) HasTombstone(name []byte, incarnation uint32) bool {
	g, ok := r.tombstoneOf(name, incarnation)
	return ok && !g.lifted
}

func (r *Reconciler) tombstoneOf(name []byte, incarnation uint32) (tombstone, bool) {
	g, ok := r.tombstones[table.ShortRank(string(name))]
	return g, ok && g.name == string(name) && incarnation <= g.incarnation
}

// ObserveReturn is called for the alive message of a new member. If this node has removed that
// member at the same incarnation or a later one, it returns that incarnation, and otherwise 0.
//
// Such a return lifts all tombstones. A partition may have healed, and each member behind it would
// otherwise have to refute its death.
func (r *Reconciler) ObserveReturn(a *wire.Alive) (removedAt uint32) {
	if r.tombstones == nil {
		return 0
	}
	own, ok := r.tombstoneOf(a.Node, a.Incarnation)
	if !ok {
		return 0
	}
	if !own.lifted {
		for rank, g := range r.tombstones {
			g.lifted = true
			r.tombstones[rank] = g
		}
	}
	return own.incarnation
}

func (r *Reconciler) forgetTombstones(now time.Time) {
	maps.DeleteFunc(r.tombstones, func(_ uint32, g tombstone) bool { return now.Sub(r.table.Epoch())-g.reaped > tombstoneTime })
	if len(r.tombstones) == 0 {
		r.tombstones = nil
	}
}
