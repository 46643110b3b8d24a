package ring

import (
	"slices"

	"github.com/swimguard/memberlist"
)

// A member that loses packets keeps accusing the others. A distant member needs a round trip for each refutation, so
// its suspicions add up like those of a member that keeps pausing. The accusers tell the two cases apart: a pause
// fails the probes of all members, and a false positive keeps coming from the same one.

// longestStreak is how many suspicions in a row count although one other member alone has raised them.
const longestStreak = 2

// streak is the last suspicions of a member that have had no accuser but one.
type streak struct {
	accuser string // empty if only push/pulls have brought the suspicions, because those name no accuser
	length  int
	checked int // suspicion.count at the last call of extend
}

// explainer is Memberlist.Explain.
type explainer func(name string) (memberlist.Explanation, bool)

// dismissStreaks checks the accusers of each suspicion that has just been refuted.
func (all suspicions) dismissStreaks(explain explainer) {
	for name, s := range all {
		if s.expires.IsZero() || s.streak.checked == s.count {
			continue
		}
		why, _ := explain(name)
		s.streak.extend(lastRefuted(why.Evidence))
		s.streak.checked = s.count
		if s.streak.length > longestStreak {
			s.total = 0
		}
		all[name] = s
	}
}

// extend takes the evidence of one more suspicion.
func (s *streak) extend(evidence []memberlist.Evidence) {
	s.length++
	for _, e := range evidence {
		switch e.Kind {
		case memberlist.EvidenceProbeFailed, memberlist.EvidenceConfirmed:
			s.length = 0
			return
		case memberlist.EvidenceAccused:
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
