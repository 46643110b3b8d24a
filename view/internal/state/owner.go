package state

import (
	"slices"
	"sort"
)

// Leadership is the key that the leader owns.
const Leadership = ""

// Owner returns the member with the highest weight for a key (rendezvous hashing), or nil if no member is active.
func (s *State) Owner(key string) (owner *Member) {
	if key == Leadership {
		return s.Leader
	}
	hash, best := Hash(key), uint64(0)
	for _, m := range s.Members {
		if w := weight(hash, m.Hash); !m.Standby && (owner == nil || w > best) {
			owner, best = m, w
		}
	}
	return owner
}

// Rank returns the n names with the highest weights for a key, the owner first.
func Rank(names []string, key string, n int) (best []string) {
	hash := Hash(key)
	var weights []uint64
	for _, name := range names {
		w := weight(hash, Hash(name))
		if i := sort.Search(len(weights), func(i int) bool { return weights[i] < w }); i < n {
			keep := min(len(best), n-1)
			best, weights = slices.Insert(best[:keep], i, name), slices.Insert(weights[:keep], i, w)
		}
	}
	return best
}

// Hash is FNV-1a, mixed. Hash and weight must never change, because two releases would then give a key two owners.
func Hash(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return mix(h)
}

func weight(key, name uint64) uint64 { return mix(key + name) }

func mix(x uint64) uint64 {
	x = (x ^ x>>32) * 0x9e3779b97f4a7c15
	x = (x ^ x>>29) * 0xd6e8feb86659fd93
	return x ^ x>>32
}
