package swim

import (
	"slices"
	"testing"
)

// TestEveryMechanismHasALine checks that each mechanism has one name, in the order of the
// bits: random simulations draw bits.
func TestEveryMechanismHasALine(t *testing.T) {
	var all Mechanism
	for i, m := range mechanisms() {
		if m.Mechanism != 1<<i {
			t.Errorf("%s is in place %d, its bit is %b", m.name, i, m.Mechanism)
		}
		all |= m.Mechanism
	}
	if all != MechAll {
		t.Errorf("mechanisms %b have no name", MechAll&^all)
	}
	names := Mechanisms()
	if slices.Sort(names); len(slices.Compact(names)) != len(mechanisms()) {
		t.Error("a name is there twice")
	}
	p := LAN().Without("awareness", "doubt")
	if p.Off != MechAwareness|MechDoubt || p.Without().Off != p.Off {
		t.Errorf("%b switched off", p.Off)
	}
}
