// Package reconcile decides when a node exchanges tables with another, and finds the members in which two
// tables differ. Such an exchange is a push/pull. It carries whole tables, or it is a comparison, which carries
// only the difference. A round is the push/pulls that a node begins at one time. A tombstone is what remains of a
// member that was removed from the table. The core chooses the partners, and merges what they send.
package reconcile

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Reconciler holds what the exchanges of one node depend on.
type Reconciler struct {
	p     *swim.Params
	table *table.Table // its members are only read
	rng   *rand.Rand

	Stale Stale

	rounds
	mismatch      mismatch
	repairAt      time.Time // see UserStateSyncDue; zero if no exchange is planned
	cluster       swim.ClusterIDs
	tombstones    map[uint32]tombstone // by rank
	tablesSent    rate.Limiter         // see Refers
	recordsShown  rate.Limiter         // see MayShowRecord
	futileRepairs rate.Limiter         // see Differs
}

// New returns a Reconciler without a cluster id.
func New(p *swim.Params, members *table.Table, rng *rand.Rand) Reconciler {
	return Reconciler{p: p, table: members, rng: rng, Stale: Stale{p: p, table: members, rng: rng}}
}

// ClusterIDs returns the ids of the cluster of this node.
func (r *Reconciler) ClusterIDs() swim.ClusterIDs { return r.cluster }

// SetClusterID gives this node the random id with which it begins. Without an id the core
// acts as nodes of other implementations do.
func (r *Reconciler) SetClusterID(id uint64) {
	r.cluster = nil
	for shift := 64 - 8; shift >= 0; shift -= 8 {
		r.cluster = append(r.cluster, byte(id>>shift))
	}
}

// MergeClusterIDs decides which id stays when this node merges a table. It must be called
// before Merge. received is what the header of the push/pull contains, and entries is the
// length of the table.
//
// A node that is alone takes over the id of the cluster that it joins, so the id of a
// cluster does not change when nodes join it. Otherwise the smaller id stays. All members
// decide in the same way, so they agree after a few push/pulls, even when several nodes
// join each other at the same moment.
//
// The result says that two clusters of several members become one. Only the nodes that exchange the first
// tables get true.
func (r *Reconciler) MergeClusterIDs(received []byte, entries int) (two bool) {
	mine := r.cluster
	theirs := swim.ReceivedIDs(received)
	if len(mine) == 0 || len(theirs) == 0 || entries == 0 {
		return false
	}
	theirsIsSmaller := bytes.Compare(theirs.Present(), mine.Present()) < 0
	switch {
	case mine.Intersects(theirs):
		if theirsIsSmaller {
			r.cluster = mine.Adopt(theirs.Present())
		}
	case entries == 1 && r.table.Len() > 1: // the other node is alone
	case entries > 1 && r.table.Len() <= 1: // this node is alone
		r.cluster = theirs.Extend(mine)
	case theirsIsSmaller:
		r.cluster = mine.Adopt(theirs.Present()).Extend(theirs)
		return entries > 1
	default:
		r.cluster = mine.Extend(theirs)
		return entries > 1
	}
	return false
}

const (
	// A seed with more than ManyMembers sends its table to one newcomer in tableInterval, after a burst of tableBurst.
	tableInterval = time.Second
	tableBurst    = 5
)

// Refers reports whether this node is too busy to send its table to a newcomer. If not, it counts that table.
func (r *Reconciler) Refers(now time.Time) bool {
	return r.table.Live() > swim.ManyMembers && !r.tablesSent.Take(now, tableInterval, (tableBurst-1)*tableInterval)
}

// Check adds the invariants that do not hold.
func (r *Reconciler) Check(broken *swim.Violations) {
	if len(r.tombstones) > maxTombstones {
		broken.Add("%d tombstones", len(r.tombstones))
	}
	if len(r.cluster) > swim.MaxClusterIDs*swim.ClusterIDLen {
		broken.Add("%d bytes of cluster ids", len(r.cluster))
	}
}
