package swim

import (
	"maps"
	"slices"
)

// Mechanism is one of the things that this library adds to basic SWIM. Experiments switch
// them off to measure what each is worth (docs/protocol.md). Users cannot.
type Mechanism uint32

const (
	MechAwareness       Mechanism = 1 << iota // Lifeguard, LHA-Probe: a node in bad health probes more slowly
	MechConfirmations                         // Lifeguard, LHA-Suspicion: a suspicion is long until others confirm it
	MechBuddy                                 // Lifeguard, buddy system: a ping to a suspect carries the accusation
	MechEagerGossip                           // news is sent at once, not at the next tick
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

	MechAll = 1<<iota - 1
)

// mechanisms returns all mechanisms by their names in docs/protocol.md.
func mechanisms() map[string]Mechanism {
	return map[string]Mechanism{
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
	}
}

// Mechanisms returns the names of the mechanisms that experiments can switch off, in the order of their bits.
func Mechanisms() []string {
	all := mechanisms()
	return slices.SortedFunc(maps.Keys(all), func(a, b string) int { return int(all[a]) - int(all[b]) })
}

// Without returns the parameters with these mechanisms switched off. It panics if one of
// the names is not among Mechanisms.
func (p Params) Without(names ...string) Params {
	for _, name := range names {
		m := mechanisms()[name]
		if m == 0 {
			panic("swim: unknown mechanism " + name)
		}
		p.Off |= m
	}
	return p
}

// Has reports whether a mechanism is in use.
func (p *Params) Has(m Mechanism) bool { return p.Off&m == 0 }
