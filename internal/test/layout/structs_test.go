package layout

import (
	"slices"
	"testing"
)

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
