package reconcile

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// Gossip to a member that has just been cut off is lost. If a large share is cut off together, a broadcast can miss a
// healthy member, and the next regular round may be minutes away. So if the user state repairs broadcasts, a node
// exchanges it with a random member every few seconds while many are suspect, and once afterwards.

const (
	// With fewer than one suspect in repairShare members, a broadcast misses about one member in 300,000.
	repairShare = 10

	// The pauses last between a PushPullInterval divided by repairHaste, and twice that: 3.75 to 7.5 s in a LAN.
	repairHaste = 8
)

// RepairIsDue is called in each ProbeInterval, and reports whether this node begins such an exchange now.
func (r *Reconciler) RepairIsDue(now time.Time) bool {
	if !r.p.StateRepairs || r.p.PushPullInterval <= 0 {
		return false
	}
	pause, first := r.p.PushPullInterval/repairHaste, r.repairAt.IsZero()
	due := !first && !now.Before(r.repairAt)
	many := r.table.Count(swim.Suspect) >= max(2, r.table.Live()/repairShare)
	switch {
	case many && first:
		r.repairAt = now.Add(swim.RandomUpTo(r.rng, pause))
	case many && due:
		r.repairAt = now.Add(pause + swim.RandomUpTo(r.rng, pause))
	case due:
		r.repairAt = time.Time{}
	}
	return due
}
