package state

import "slices"

// MaxDraining bounds Settlement.Draining.
const MaxDraining = 1024

// Settlement says that nothing acts on a view before View, except the jobs of some keys. A member says that of itself,
// and the coordinator of all processes with a lease. A Settlement stays true, so it may arrive late or twice.
type Settlement struct {
	View     uint64
	Draining []uint64 // the Hash of those keys, sorted; never modified
}

// Merge returns what follows from two statements about the same processes.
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
