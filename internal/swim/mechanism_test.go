package swim

import "testing"

// TestEveryMechanismHasALine checks that each mechanism has one name, in the order of the
// bits: random simulations draw bits.
func TestEveryMechanismHasALine(t *testing.T) {
	var all Mechanism
	for i, name := range Mechanisms() {
		m := mechanisms()[name]
		if m != 1<<i {
			t.Errorf("%s is in place %d, its bit is %b", name, i, m)
		}
		all |= m
	}
	if all != MechAll {
		t.Errorf("mechanisms %b have no name", MechAll&^all)
	}
	p := LAN().Without("awareness", "doubt")
	if p.Off != MechAwareness|MechDoubt || p.Without().Off != p.Off {
		t.Errorf("%b switched off", p.Off)
	}
}
