package state

import "slices"

// MaxDraining is the maximum length of Settlement.Draining.
const MaxDraining = 1024

// Settlement states that views older than View are no longer in use, except by the jobs of the keys
// in Draining. A member sends a Settlement about itself, and the coordinator sends one about all
// processes with a lease. A Settlement stays true, so it may arrive late or twice.
type Settlement struct {
	View     uint64
	Draining []uint64 // sorted hashes of the keys; never modified
}

// Merge combines two Settlements about the same processes. The one with the newer view wins. For
// the same view, a key still drains only if both list it.
func (s Settlement) Merge(other Settlement) Settlement {
	switch {
	case other.View > s.View:
		return other
	case other.View == s.View && len(s.Draining) > 0:
		s.Draining = slices.DeleteFunc(slices.Clone(s.Draining), func(hash uint64) bool { return !contains(other.Draining, hash) })
	}
	return s
}

// Drains reports whether a job of an earlier view may still run for the key.
func (s Settlement) Drains(key string) bool {
	return len(s.Draining) > 0 && contains(s.Draining, Hash(key))
}

func contains(sorted []uint64, n uint64) bool {
	_, found := slices.BinarySearch(sorted, n)
	return found
}
