// Package health decides how far a node can trust what it observes. A probe that fails may be the prober's fault,
// and the table has the signs of that. The core reports what happens, and asks before it accuses a member or declares it dead.
//
// Times are those of the LAN settings. The "shortest" and "longest" timeouts are those of a suspicion: 4 and 24 s among 10
// members, 12 and 72 s among 1,000. A recovery is three direct acks without a pause between them. If they are timely, it
// takes 12 s at most, and 3 s more for each probe of a failed member.
//
//	condition      begins with                  changes                                  ends at the latest
//
//	Score > 0      a missing nack, a pause,     a probe lasts score+1 intervals; no      after seven answered probes
//	(health.go)    a refutation                 fixed forwarding peers
//
//	Grace          a timer that runs over       that step of a probe or an alarm waits   after 2 s; the question for a verdict
//	(pace.go)      50 ms late                   longer; no question for a verdict        with the first timer that is on time
//
//	IsPause        a timer that runs over       probes and alarms begin anew;            suspicions after two shortest timeouts in
//	(pace.go)      500 ms late                  suspicions and leaves are put off        all, or 1 s if the port refuses; leaves
//	                                                                                     after two pauses
//
//	Overloaded     acks or pauses that take     no extra probes or push/pulls; nobody    with a recovery
//	(pace.go)      over 333 ms                  is hidden for packet loss
//
//	BackOff > 0    the same over 667 ms         probes are up to 6 s apart; probes and   with a recovery, after which long
//	(pace.go)                                   last looks wait longer for an ack        last looks begin anew
//
//	Starved        a pause; an overload with    nobody is declared dead unless its port  with a recovery; each suspicion after its
//	(pace.go)      acks of 2 s, a bad score     refuses; gossip gathers; a third of the  longest timeout, each wait of gossip
//	               or under ten probes          probes; wires and non-members wait       after 9 s, of a wire after 6 s
//
//	Deaf           a failed probe during        nobody is accused or declared dead;      with any message; the wait after 6 s for
//	(deaf.go)      which nothing arrived        this node refutes in advance             each member, or 10 minutes
//
//	ProbesInVain   no answered probe for two    a third of the probes, with one ping     with an answered probe, or with the
//	(deaf.go)      shortest timeouts            and one helper each                      wait of Deaf
//
//	Doubtful       seven failed probes or       one accusation in 8 s                    after a minute
//	(doubt.go)     three refutations in a row
//
//	Unsettled      a refutation by any member   no extra probes; more pings in a probe;  30 s after the last refutation
//	(doubt.go)                                  fewer quick rounds of gossip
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
	hearing
	doubt doubt
	pace  pace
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
		h.pace.paused = false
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
