package swim

import "testing"

// TestEveryMechanismHasALine checks that each mechanism has one name, in the order of the
// bits: random simulations draw bits.
func TestEveryMechanismHasALine(t *testing.T) {
	named := map[string]Mechanism{
		"awareness":           MechAwareness,
		"confirmations":       MechConfirmations,
		"buddy":               MechBuddy,
		"eager gossip":        MechEagerGossip,
		"pause check":         MechPauseCheck,
		"last look":           MechVerify,
		"adaptive timeout":    MechAdaptiveTimeout,
		"deafness":            MechDeafness,
		"coordinated probes":  MechCoordinated,
		"follow-up probes":    MechFollowUp,
		"gossip pattern":      MechPattern,
		"telling the accused": MechTellAccused,
		"repeated refutation": MechRefuteAgain,
		"damping":             MechDamping,
		"calling out":         MechCallOut,
		"doubt":               MechDoubt,
		"moving names":        MechClaim,
		"quiet joins":         MechQuietJoin,
		"second ping":         MechPingAgain,
		"quiet confirmations": MechQuietConfirm,
		"stand-ins":           MechStandIn,
		"unheard members":     MechHeard,
		"wires":               MechWires,
		"looking around":      MechLookAround,
		"capped suspicion":    MechCap,
		"reminders":           MechRemind,
		"passing on":          MechPassOn,
		"checksums":           MechChecksum,
	}
	var all Mechanism
	for i, name := range Mechanisms() {
		m := named[name]
		if m != 1<<i || LAN().Without(name).Off != m {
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
