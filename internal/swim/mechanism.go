package swim

import "slices"

// Mechanism is one of the things that this library adds to basic SWIM. Experiments switch
// them off to measure what each is worth (TestAblation). Users cannot.
type Mechanism uint32

const (
	MechAwareness       Mechanism = 1 << iota // Lifeguard, LHA-Probe: a node in bad health probes more slowly
	MechConfirmations                         // Lifeguard, LHA-Suspicion: a suspicion is long until others confirm it
	MechBuddy                                 // Lifeguard, buddy system: a ping to a suspect carries the accusation
	MechEagerGossip                           // updates are sent at once, not at the next tick
	MechPauseCheck                            // a node whose process was stopped gives the others the lost time back
	MechVerify                                // a suspect gets a last ping before it is declared dead
	MechAdaptiveTimeout                       // helpers are asked when an ack is late for this member
	MechDeafness                              // a node that receives nothing accuses nobody
	MechCoordinated                           // the members take turns, so each is probed once per interval
	MechFollowUp                              // after a failure, the nodes that noticed it probe more members
	MechPattern                               // half of the gossip follows a pattern that leaves no member out
	MechTellAccused                           // a suspect or dead member that sends a ping is told what is said about it
	MechRefuteAgain                           // an accusation that has been refuted is answered with the same refutation
	MechDamping                               // a member that keeps failing is held after its return
	MechCallOut                               // a node that receives nothing refutes in advance what others will say
	MechDoubt                                 // a node whose probes or accusations all prove wrong accuses rarely
	MechClaim                                 // a name may move to another address if the known address is silent
	MechQuietJoin                             // what a node learned by joining is sent less often
	MechPingAgain                             // a ping without an answer is repeated before helpers are asked
	MechQuietConfirm                          // a confirmation is sent less often than the first accusation
	MechStandIn                               // a node whose target is suspect also sends the probe of that target
	MechHeard                                 // a member that has answered nobody gets pings only
	MechWires                                 // idle streams to neighbours tell of crashes
	MechLookAround                            // a witness of a crash also looks at the member that is its neighbour now
	MechCap                                   // a confirmed suspicion lasts no longer than among 100 members
	MechRemind                                // a suspect that few accuse is pinged, in case its refutation was lost
	MechPassOn                                // while many fail, each node tells the next one its accusations and verdicts
	MechChecksum                              // probes show that member lists differ, and a missed death is checked at once

	MechAll = 1<<iota - 1
)

// Mechanisms returns the names that the mechanisms have in experiments and simulations, in the order of their bits.
func Mechanisms() []string {
	return []string{
		"awareness",
		"confirmations",
		"buddy",
		"eager gossip",
		"pause check",
		"last look",
		"adaptive timeout",
		"deafness",
		"coordinated probes",
		"follow-up probes",
		"gossip pattern",
		"telling the accused",
		"repeated refutation",
		"damping",
		"calling out",
		"doubt",
		"moving names",
		"quiet joins",
		"second ping",
		"quiet confirmations",
		"stand-ins",
		"unheard members",
		"wires",
		"looking around",
		"capped suspicion",
		"reminders",
		"passing on",
		"checksums",
	}
}

// Without returns the parameters with these mechanisms switched off. It panics if one of
// the names is not among Mechanisms.
func (p Params) Without(names ...string) Params {
	for _, name := range names {
		bit := slices.Index(Mechanisms(), name)
		if bit < 0 {
			panic("swim: unknown mechanism " + name)
		}
		p.Off |= 1 << bit
	}
	return p
}

// Has reports whether a mechanism is in use.
func (p *Params) Has(m Mechanism) bool { return p.Off&m == 0 }
