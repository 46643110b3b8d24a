package reconcile

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Gossip to a member that has just been cut off is lost. If a large share is cut off together, a broadcast can miss a
// healthy member, and the next regular round may be minutes away. So if the user state repairs broadcasts, a node
// exchanges it with a random member every few seconds while many are suspect, or dead and still get gossip.

const (
	// With fewer than one such member in repairShare, gossip misses hardly more members than without any.
	repairShare = 10

	// The pauses last between a PushPullInterval divided by repairSpeedup, and twice that: 3.75 to 7.5 s in a LAN.
	repairSpeedup = 8
)

// UserStateSyncDue is called in each ProbeInterval, and reports whether this node begins such an exchange now.
func (r *Reconciler) UserStateSyncDue(now time.Time) bool {
	if !r.p.StateRepairs || r.p.PushPullInterval <= 0 {
		return false
	}
	interval := r.p.PushPullInterval / repairSpeedup
	first := r.repairAt.IsZero()
	due := !first && !now.Before(r.repairAt)
	many := r.table.Count(swim.Suspect)+r.table.Count(swim.Dead) >= max(2, r.table.Len()/repairShare)
	switch {
	case many && first:
		r.repairAt = now.Add(swim.RandomUpTo(r.rng, interval))
	case many && due:
		r.repairAt = now.Add(interval + swim.RandomUpTo(r.rng, interval))
	case !many:
		r.repairAt = time.Time{}
	}
	return due
}
