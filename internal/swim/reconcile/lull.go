package reconcile

import "time"

// A node that is starved in a mass start lets its hasty rounds wait for a lull in the newcomers, and needs only one
// that succeeds. The core decides when that is so.

// PutOff returns a later time for the hasty round that is due. That is lull, unless the user state would wait for it.
// If the next regular round is due by then, the two become one.
func (r *Reconciler) PutOff(now, lull time.Time) (due time.Time, ok bool) {
	at := min(lull.Sub(r.table.Epoch()), max(r.userDue, r.regular))
	if due = r.table.Epoch().Add(at); !due.After(now) || !r.wants(Hasty) || r.wants(stormy) || r.urgent {
		return due, false
	}
	if at >= r.regular {
		r.Regular(due)
	}
	return due, true
}

// Urge says that the next round must not be put off.
func (r *Reconciler) Urge() { r.urgent = true }

// FirstTry reports whether the round that is due is the first hasty one, and follows neither a failure nor a storm.
func (r *Reconciler) FirstTry() bool { return r.justHurried() && !r.failed && !r.wants(stormy) }

// Tried notes how a push/pull has ended. A success drops the other hasty rounds, unless they were asked for meanwhile.
func (r *Reconciler) Tried(ok bool) {
	if r.failed = !ok; ok && !r.justHurried() {
		r.hurried[Hasty] = 0
	}
}

func (r *Reconciler) justHurried() bool { return r.hurried[Hasty] == Hasty.rounds() }
