package reconcile

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Gossip to a member that has just been cut off is lost. If many are cut off together, a broadcast
// can miss a healthy member, and the next regular push/pull may be minutes away. So if the user
// state can recover missed broadcasts (Params.StateRepairs), a node exchanges it with a random
// member every few seconds while many members are suspect or recently dead.

const (
	// The user state is exchanged more often while at least one member in repairShare is suspect or
	// dead. Below that, gossip misses hardly more members than usual.
	repairShare = 10

	// While many members are failing, the user state is exchanged every one to two times
	// PushPullInterval/repairSpeedup: 3.75 to 7.5 s in a LAN.
	repairSpeedup = 8
)

// UserStateSyncDue is called in each ProbeInterval, and reports whether this node should exchange its
// user state with a random member now.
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
