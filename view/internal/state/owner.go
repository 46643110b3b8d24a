package state

import (
	"github.com/swimguard/memberlist/internal/rendezvous"
)

// Leadership is the key that the leader owns.
const Leadership = ""

// Owner returns the member with the highest weight for a key (rendezvous hashing), or nil if no
// member is active.
func (s *State) Owner(key string) (owner *Member) {
	if key == Leadership {
		return s.Leader
	}
	hash := Hash(key)
	best := uint64(0)
	for _, m := range s.Members {
		if w := rendezvous.Weight(hash, m.Hash); !m.Standby && (owner == nil || w > best) {
			owner, best = m, w
		}
	}
	return owner
}

// Rank returns the n names with the highest weights for a key, the owner first.
func Rank(names []string, key string, n int) []string {
	return rendezvous.Rank(names, func(i int) uint64 { return Hash(names[i]) }, key, n)
}

// Hash returns the rendezvous hash of a key or of a member's name.
func Hash(s string) uint64 { return rendezvous.Hash(s) }
