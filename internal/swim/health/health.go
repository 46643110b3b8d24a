// Package health decides how far a node can trust what it observes. A probe that fails may be the prober's fault,
// and the table has the signs of that. The core reports what happens, and asks before it accuses a member or declares it dead.
//
// Times are for the LAN settings. The shortest and the longest timeout are those of a suspicion: 4
// and 24 s among 10 members, 12 and 72 s among 1,000. A final probe is the ping before a member is
// declared dead, and a crash check follows a broken crash-detection connection. A node
// recovers with three acks in a row that take at most 333 ms, without a pause between them. After
// an overload that takes 12 s at most. A probe of a failed member adds 6 s, or its whole time if
// nobody suspects that member yet.
//
//	condition      what begins it               what it changes                        what ends it at the latest
//
//	Score > 0      A missing nack, a pause,     A probe lasts score+1 intervals.       Seven answered probes.
//	(health.go)    or being accused.            Floods of broadcasts travel slower.
//
//	Grace          A timer runs over 50 ms      Probes and crash checks wait longer.   The wait ends after 2 s. Without the
//	(overload.go)      late.                        The node asks nobody for a verdict.    verdict, the suspicion runs out.
//
//	IsPause        A timer runs over 500 ms     Probes begin anew.                     Eight pauses without an answer.
//	(overload.go)      late.                        Crash checks begin anew, then need     The end of the suspicion; without
//	                                            a refused connection.                  one, the second pause.
//	                                            Suspicions end later.                  Two shortest timeouts in all.
//	                                            Leave messages take effect later.      Two pauses.
//
//	Overloaded     Acks or pauses take over     No extra probes or push/pulls.         Recovery.
//	(overload.go)      333 ms.                      Nobody is hidden for packet loss.
//
//	BackOff > 0    Acks or pauses take over     Probes are further apart. Probes       Recovery. Long final probes then
//	(overload.go)      667 ms.                      and final probes wait up to 16 s.      begin anew.
//
//	Starved        A pause. Or Overloaded,      A suspect stays listed, unless its     Recovery, or the longest timeout and
//	(overload.go)      with acks of 2 s, a score    port refuses connections.              one final probe.
//	               above 3, or fewer than       Gossip waits for further updates.      Recovery, or 9 s.
//	               ten probes so far.           Crash-detection connections wait.      Recovery, or 6 s.
//	                                            If Overloaded, two of three probes     Recovery.
//	                                            are skipped. Non-members are ignored.
//
//	Deaf           A probe fails, and nothing   The node accuses nobody, declares      Any message. Or 6 s for each member,
//	(deaf.go)      has arrived meanwhile.       nobody dead, and refutes in advance.   but at most 10 minutes; 4 s among three.
//
//	ProbesKeepFailing   No probe is answered for     Two of three probes are skipped. The   An answered probe, or the same time
//	(deaf.go)      two shortest timeouts.       others have one indirect ping.         as for Deaf.
//
//	Doubtful       Seven failed probes or       The node accuses one member in 8 s.    A minute.
//	(doubt.go)     three refutations in a row.
//
//	Unsettled      Any suspect refutes.         No extra probes, more pings in each    30 s without a refutation.
//	(doubt.go)                                  probe, and slower gossip.
package health

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Health is what one node knows about its own condition.
type Health struct {
	streaks streaks

	p     *swim.Params
	table *table.Summary
	score int // 0 is healthy; below Params.AwarenessMax
	reception
	outcomes outcomes
	overload overload
}

// New returns the health of a node that has observed nothing yet.
func New(p *swim.Params, members *table.Summary) Health { return Health{p: p, table: members} }

// Score returns this node's local health (Lifeguard, section IV-A: LHA-Probe). 0 is healthy. The score
// rises when something goes wrong that may be this node's fault. A higher score gives
// other members more time to answer.
func (h *Health) Score() int { return h.score }

// Adjust adds delta to the score, which stays below Params.AwarenessMax, and reports whether the score has changed.
func (h *Health) Adjust(delta int) (changed bool) {
	before := h.score
	if h.p.Has(swim.MechAwareness) {
		h.score = min(max(h.score+delta, 0), max(h.p.AwarenessMax-1, 0))
	}
	if delta < 0 && h.score == 0 {
		h.overload.paused = false
	}
	return h.score != before
}

// Scale multiplies d by score+1.
func (h *Health) Scale(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// Check adds the invariants that do not hold.
func (h *Health) Check(broken *swim.Violations) {
	if h.score < 0 || h.score >= max(1, h.p.AwarenessMax) {
		broken.Add("health score %d", h.score)
	}
}
