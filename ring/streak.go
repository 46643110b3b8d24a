package ring

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist"
)

// A member that loses packets keeps accusing the others. A distant member needs a round trip for each refutation, so
// its suspicions add up like those of a member that keeps pausing. False positives have two signs: they keep coming
// from the same accuser, and each is refuted within about a round trip. Pauses often show one sign, but rarely both.
//
// Pauses of up to a ProbeInterval count as network delay, and those of up to two are noticed only
// sometimes.

const (
	// longestStreak is how many suspicions in a row count although they have both signs.
	longestStreak = 2

	// A member that runs refutes within two of its average round trips, or slowestTrip if that is less, plus gossipDelay.
	slowestTrip = time.Second
	gossipDelay = 100 * time.Millisecond
)

// streak is the last suspicions of a member that have both signs.
type streak struct {
	accuser string // empty if only push/pulls have brought the suspicions, because those name no accuser
	length  int
	checked int // suspicion.count at the last call of extend
}

// explainer is Memberlist.Explain.
type explainer func(name string) (memberlist.Explanation, bool)

// dismissStreaks checks each suspicion that has just been refuted.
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

// refutedAtOnce reports whether the round trip to the member explains how long its last suspicion has lasted.
func (s suspicion) refutedAtOnce(roundTrip time.Duration) bool {
	refuted := s.expires.Add(-quietTime)
	return refuted.Sub(s.began) <= min(2*roundTrip, slowestTrip)+gossipDelay
}

// extend takes the evidence of one more suspicion.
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

// lastRefuted returns the evidence between the last two refutations.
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
