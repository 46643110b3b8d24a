// Package health tracks a node's local health: the signs that a failed probe is the prober's fault
// and not the target's. Package core reports events to it, and consults it before it suspects a
// member or declares one dead.
//
// The clearest sign is isolation. A node whose own network has failed sees every probe fail, just
// as if all other members had crashed. Plain SWIM would declare them all dead. So a node that
// receives nothing at all first assumes that the fault is its own, and declares nobody dead until a
// timeout expires. isolation.go has the rules. The manual calls this state "local isolation", and
// it calls a node that is Doubtful one with "degraded local health".
//
// The list below gives each condition's cause, its effects, and the latest point at which they end.
// Times are for the LAN settings, and these terms are used:
//   - The shortest and the longest timeout are those of a suspicion: 4 and 24 s with 10 members, 12
//     and 72 s with 1,000.
//   - A final probe pings a suspect once more before it is declared dead.
//   - A crash check pings a member whose crash-detection connection has broken.
//   - A pause is a time in which this process did not run.
//   - Recovery takes three acks in a row within 333 ms each, with no pause between them. After an
//     overload that takes at most 12 s. A probe of a failed member adds 6 s, or its whole duration
//     if nobody suspects that member yet.
//
// Score > 0 (health.go): a nack was missing, the process paused, or the node was suspected.
//   - A probe lasts score+1 intervals, and floods of broadcasts spread more slowly, for at most
//     seven answered probes.
//
// Grace (overload.go): a timer fires over 50 ms late.
//   - Probes and crash checks wait up to 2 s longer.
//   - The node does not ask peers for an overdue dead message. The suspicion still times out.
//
// IsPause (overload.go): a timer fires over 500 ms late.
//   - Probes restart, for at most eight pauses without an ack.
//   - Crash checks restart and then need a refused connection, until the suspicion ends or, without
//     a suspicion, until the second pause.
//   - Suspicions are extended, by at most two shortest timeouts in total.
//   - Leave messages take effect later, for at most two pauses.
//
// Overloaded (overload.go): acks or pauses take over 333 ms.
//   - No extra probes or push/pulls, and no member is hidden for packet loss, until recovery.
//
// BackOff > 0 (overload.go): acks or pauses take over 667 ms.
//   - Probes are further apart, and probes and final probes wait up to 16 s, until recovery. Long
//     final probes then restart.
//
// CPUStarved (overload.go): after a pause; or Overloaded with acks of 2 s, a score above 3, or
// fewer than ten probes so far. Recovery ends all of these effects:
//   - A suspect is not declared dead unless its port refuses connections, for at most the longest
//     timeout plus one final probe.
//   - Gossip waits up to 9 s to batch updates.
//   - New crash-detection connections wait up to 6 s.
//   - Non-members are ignored. If the node is Overloaded, it skips two of three probes.
//
// Isolated (isolation.go): a probe fails, and no message has arrived since it started.
//   - The node suspects nobody, declares nobody dead, and refutes preemptively, until any message
//     arrives or the isolation timeout expires: 6 s per member, at most 10 minutes, and 4 s in a
//     cluster of three.
//
// ProbesKeepFailing (isolation.go): no probe gets an ack for two shortest timeouts.
//   - Two of three probes are skipped, and the others use one indirect ping, until an ack arrives
//     or the isolation timeout expires.
//
// Doubtful (doubtful.go): seven probes fail in a row, or three own suspicions are refuted in a row.
//   - The node suspects only one member per 8 s, for at most a minute.
//
// RecentRefutation (doubtful.go): any suspect refutes.
//   - No extra probes, more pings per probe, and slower gossip, until 30 s pass without a
//     refutation.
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

// New returns a Health with score 0. It keeps p and members, and reads their current values.
func New(p *swim.Params, members *table.Summary) Health { return Health{p: p, table: members} }

// Score returns this node's local health (Lifeguard, section IV-A: LHA-Probe). 0 is healthy. The
// score rises when something goes wrong that may be this node's fault. A higher score gives other
// members more time to answer.
func (h *Health) Score() int { return h.score }

// Adjust adds delta to the score, clamps the result to [0, Params.AwarenessMax), and reports
// whether the score has changed.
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

// Scale multiplies the timeout d by score+1.
func (h *Health) Scale(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// Check adds a violation to broken if the score is out of range.
func (h *Health) Check(broken *swim.Violations) {
	if h.score < 0 || h.score >= max(1, h.p.AwarenessMax) {
		broken.Add("health score %d", h.score)
	}
}
