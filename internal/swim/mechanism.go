package swim

import "slices"

// mechanism is one of the things that this library adds to basic SWIM. Experiments switch
// them off to measure what each is worth (docs/protocol.md). Users cannot.
type mechanism uint32

const (
	mechAwareness       mechanism = 1 << iota // Lifeguard, LHA-Probe: a node in bad health probes more slowly
	mechConfirmations                         // Lifeguard, LHA-Suspicion: a suspicion is long until others confirm it
	mechBuddy                                 // Lifeguard, buddy system: a ping to a suspect carries the accusation
	mechEagerGossip                           // news is sent at once, not at the next tick
	mechPauseCheck                            // a node whose process was stopped gives the others the lost time back
	mechVerify                                // a suspect gets a last ping before it is declared dead
	mechAdaptiveTimeout                       // helpers are asked when an ack is late for this member
	mechDeafness                              // a node that receives nothing accuses nobody
	mechCoordinated                           // the members take turns, so each is probed once per interval
	mechFollowUp                              // after a failure, the nodes that noticed it probe more members
	mechPattern                               // half of the gossip follows a pattern that leaves no member out
	mechTellAccused                           // a suspect or dead member that sends a ping is told what is said about it
	mechRefuteAgain                           // an accusation that has been refuted is answered with the same refutation
	mechDamping                               // a member that keeps failing is held after its return
	mechCallOut                               // a node that receives nothing refutes in advance what others will say
	mechDoubt                                 // a node whose probes or accusations all prove wrong accuses rarely
	mechClaim                                 // a name may move to another address if the known address is silent
	mechQuietJoin                             // what a node learned by joining is sent less often
	mechPingAgain                             // a ping without an answer is repeated before helpers are asked
	mechQuietConfirm                          // a confirmation is sent less often than the first accusation
	mechStandIn                               // a member takes the turn of its failed successor, and probes for it
	mechHeard                                 // a member that has answered nobody gets pings only
	mechWires                                 // idle streams to neighbours tell of crashes
	mechLookAround                            // a witness of a crash also looks at the member that is its neighbour now
	mechCap                                   // a confirmed suspicion lasts no longer than among 100 members
	mechRemind                                // a suspect that few accuse is pinged, in case its refutation was lost

	mechAll = 1<<iota - 1
)

// namedMechanism is a mechanism with its name in docs/protocol.md.
type namedMechanism struct {
	mechanism
	name string
}

// mechanisms returns all mechanisms in the order of their bits.
func mechanisms() []namedMechanism {
	return []namedMechanism{
		{mechAwareness, "awareness"},
		{mechConfirmations, "confirmations"},
		{mechBuddy, "buddy"},
		{mechEagerGossip, "eager gossip"},
		{mechPauseCheck, "pause check"},
		{mechVerify, "last look"},
		{mechAdaptiveTimeout, "adaptive timeout"},
		{mechDeafness, "deafness"},
		{mechCoordinated, "coordinated probes"},
		{mechFollowUp, "follow-up probes"},
		{mechPattern, "gossip pattern"},
		{mechTellAccused, "telling the accused"},
		{mechRefuteAgain, "repeated refutation"},
		{mechDamping, "damping"},
		{mechCallOut, "calling out"},
		{mechDoubt, "doubt"},
		{mechClaim, "moving names"},
		{mechQuietJoin, "quiet joins"},
		{mechPingAgain, "second ping"},
		{mechQuietConfirm, "quiet confirmations"},
		{mechStandIn, "stand-ins"},
		{mechHeard, "unheard members"},
		{mechWires, "wires"},
		{mechLookAround, "looking around"},
		{mechCap, "capped suspicion"},
		{mechRemind, "reminders"},
	}
}

// Mechanisms returns the names of the mechanisms that experiments can switch off.
func Mechanisms() (names []string) {
	for _, m := range mechanisms() {
		names = append(names, m.name)
	}
	return names
}

// Without returns the parameters with these mechanisms switched off. It panics if one of
// the names is not among Mechanisms.
func (p Params) Without(names ...string) Params {
	all := mechanisms()
	for _, name := range names {
		i := slices.IndexFunc(all, func(m namedMechanism) bool { return m.name == name })
		if i < 0 {
			panic("swim: unknown mechanism " + name)
		}
		p.off |= all[i].mechanism
	}
	return p
}

// has reports whether a mechanism is in use.
func (p *Params) has(m mechanism) bool { return p.off&m == 0 }
