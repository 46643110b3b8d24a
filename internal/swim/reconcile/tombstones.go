package reconcile

import (
	"maps"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node that has missed a death still lists the member when all others have reaped it. To the others, the
// member's record would look like that of a newcomer, and the member would come back. So a node remembers the
// names that it has reaped, and those that were gone when it joined.
// In a comparison it does not take such a record, and answers that the member is
// dead. The other node then suspects the member. If the member lives, it refutes with a higher incarnation,
// which counts.

// tombstone is what remains of a member that was reaped.
type tombstone struct {
	name        string
	incarnation uint32
	reaped      time.Duration // since the epoch of the table
}

// A node keeps up to maxTombstones tombstones. The first regular round after tombstoneTime removes a tombstone.
const (
	maxTombstones = 4096
	tombstoneTime = 10 * time.Minute
)

// AddTombstone remembers a member that is gone, and is not or no longer in the table, if there is room.
// Only regular rounds forget tombstones, so a node without push/pulls keeps none.
func (r *Reconciler) AddTombstone(now time.Time, name string, incarnation uint32) {
	if r.p.PushPullInterval <= 0 || len(name) > swim.MaxNameLen || len(r.tombstones) == maxTombstones {
		return
	}
	if r.tombstones == nil {
		r.tombstones = make(map[uint32]tombstone)
	}
	r.tombstones[table.ShortRank(name)] = tombstone{name, incarnation, now.Sub(r.table.Epoch())}
}

// HasTombstone reports whether a member of that name was reaped at that incarnation or a later one.
func (r *Reconciler) HasTombstone(name []byte, incarnation uint32) bool {
	g, ok := r.tombstones[table.ShortRank(string(name))]
	return ok && g.name == string(name) && incarnation <= g.incarnation
}

// ObserveReturn forgets all tombstones if a newcomer is a member that was buried. A partition may have healed, or many
// members restart, and each of them would have to refute.
func (r *Reconciler) ObserveReturn(a *wire.Alive) {
	if r.tombstones != nil && r.HasTombstone(a.Node, a.Incarnation) {
		r.tombstones = nil
	}
}

func (r *Reconciler) forgetTombstones(now time.Time) {
	maps.DeleteFunc(r.tombstones, func(_ uint32, g tombstone) bool { return now.Sub(r.table.Epoch())-g.reaped > tombstoneTime })
	if len(r.tombstones) == 0 {
		r.tombstones = nil
	}
}
