package ring

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// This file keeps a healthy member from losing its keys because of false suspicions. A member that
// loses packets keeps suspecting the others. If the suspect is far away, each refutation takes a
// long round trip, so its suspicions add up to a relapse (relapse.go) as if it kept pausing.
//
// False suspicions have two signs: they keep coming from the same accuser (the member that sent the
// suspect message), and each is refuted within about a round trip. Real pauses often show one sign,
// but rarely both. So a streak of suspicions with both signs is ignored.
//
// The price is that pauses of up to one ProbeInterval are taken for network delay, and pauses of up
// to two are noticed only sometimes.

const (
	// longestStreak is how many suspicions in a row may show both signs of being false before they
	// are ignored.
	longestStreak = 2

	// A member that is not paused refutes within min(2 × its average round trip, slowestTrip) +
	// gossipDelay.
	slowestTrip = time.Second
	gossipDelay = 100 * time.Millisecond
)

// streak counts a member's latest consecutive suspicions that look false: they have the same
// accuser, and were refuted at once.
type streak struct {
	accuser string // empty if all suspicions came by push/pull, which names no accuser
	length  int
	checked int // suspicion.count at the last call of extend
}

// explainer is the type of Memberlist.Explain.
type explainer func(name string) (memberlist.Explanation, bool)

// dismissStreaks updates the streak of each member that has just refuted a suspicion. If the streak
// is longer than longestStreak, it resets the member's total time as a suspect, so that the member
// keeps its keys.
func (all suspicions) dismissStreaks(explain explainer) {
	for name, s := range all {
		if s.expires.IsZero() || s.streak.checked == s.count {
			continue
		}
		why, _ := explain(name)
		s.streak.extend(lastRefuted(why.Evidence))
		s.streak.checked = s.count
		if !s.refutedAtOnce(why.RTT) {
			s.streak.length = 0
		}
		if s.streak.length > longestStreak {
			s.total = 0
		}
		all[name] = s
	}
}

// refutedAtOnce reports whether the member has refuted its last suspicion as quickly as its
// round-trip time allows.
func (s suspicion) refutedAtOnce(roundTrip time.Duration) bool {
	refuted := s.expires.Add(-quietTime)
	return refuted.Sub(s.began) <= min(2*roundTrip, slowestTrip)+gossipDelay
}

// extend adds one suspicion to the streak, given its evidence. A different accuser starts a new
// streak. A failed probe of this node ends the streak, because it confirms the suspicion.
func (s *streak) extend(evidence []memberlist.Evidence) {
	s.length++
	for _, e := range evidence {
		switch e.Kind {
		case memberlist.EvidenceProbeFailed:
			s.length = 0
			return
		case memberlist.EvidenceAccused, memberlist.EvidenceConfirmed:
			if s.accuser != "" && s.accuser != e.From {
				s.length = 1
			}
			s.accuser = e.From
		}
	}
}

// lastRefuted returns the evidence between the last two refutations. That is the evidence for the
// most recently refuted suspicion.
func lastRefuted(evidence []memberlist.Evidence) []memberlist.Evidence {
	evidence = evidence[:max(0, lastRefutation(evidence))]
	return evidence[lastRefutation(evidence)+1:]
}

// lastRefutation returns the index of the last refutation, or -1.
func lastRefutation(evidence []memberlist.Evidence) int {
	for i, e := range slices.Backward(evidence) {
		if e.Kind == memberlist.EvidenceRefuted {
			return i
		}
	}
	return -1
}
