package layout

import (
	"slices"
	"testing"
)

// New state belongs to a part. To raise a limit takes a commit of its own, which says why no part can own that state.
func TestFieldsOfCentralStructs(t *testing.T) {
	for _, s := range []struct {
		dir, name string
		limit     int
	}{
		{".", "Memberlist", 17},
		{"internal/swim/core", "Core", 46},
		{"serf", "Serf", 36},
		{"status", "Server", 16},
		{"cmd/memberlist/internal/agent", "Agent", 34},
	} {
		if n := len(checkout(t).packages[s.dir].structs()[s.name]); n == 0 || n > s.limit {
			t.Errorf("%s: %s has %d fields, want 1 to %d", s.dir, s.name, n, s.limit)
		}
	}
}

// A part in another package cannot import its holder, so only these two packages need the check.
func TestNoPartHoldsItsHolder(t *testing.T) {
	noParts := []string{"Watch", "checker"} // a handle of the program, and a reader in simulations
	for dir, holder := range map[string]string{".": "Memberlist", "internal/swim/core": "Core"} {
		for name, fields := range checkout(t).packages[dir].structs() {
			for field, of := range fields {
				if of == holder && !slices.Contains(noParts, name) {
					t.Errorf("%s: %s.%s holds the %s", dir, name, field, holder)
				}
			}
		}
	}
}
