package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
)

// probeSteps are the kinds of evidence that are recorded during an unanswered probe.
var probeSteps = []memberlist.EvidenceKind{
	memberlist.EvidenceAckLate, memberlist.EvidenceHelpers, memberlist.EvidenceNack, memberlist.EvidenceStreamFailed, memberlist.EvidenceProbeFailed,
}

// summarize merges evidence of the same kind into one line, with the time of its first occurrence.
// Evidence after a death, a leave or the member's last refutation gets new lines. Steps of a probe
// that was still running when the member died are left out.
func summarize(evidence []memberlist.Evidence) []Evidence {
	var repeats [][]memberlist.Evidence
	line, dead := map[memberlist.EvidenceKind]int{}, false
	for at, found := range evidence {
		if dead && slices.Contains(probeSteps, found.Kind) {
			continue
		}
		i, ok := line[found.Kind]
		if !ok {
			i = len(repeats)
			repeats = append(repeats, nil)
		}
		line[found.Kind] = i
		repeats[i] = append(repeats[i], found)
		dead = found.Kind == memberlist.EvidenceDead
		isLastRefutation := refutes(found) && !slices.ContainsFunc(evidence[at+1:], refutes)
		if dead || found.Kind == memberlist.EvidenceLeft || isLastRefutation {
			clear(line)
		}
	}
	lines := []Evidence{}
	for _, same := range repeats {
		lines = append(lines, Evidence{same[0].At, summarizeEvidence(same)})
	}
	return lines
}

func refutes(found memberlist.Evidence) bool { return found.Kind == memberlist.EvidenceRefuted }

// summarizeEvidence returns one sentence for several pieces of evidence of the same kind. It uses the text of
// the piece with the longest duration.
func summarizeEvidence(same []memberlist.Evidence) string {
	quoted := slices.MaxFunc(same, func(a, b memberlist.Evidence) int { return cmp.Compare(a.D, b.D) })
	took := same[len(same)-1].At.Sub(same[0].At)
	switch {
	case len(same) == 1:
		return quoted.String()
	case quoted.Kind == memberlist.EvidenceConfirmed:
		var names []string
		for _, found := range same {
			if !slices.Contains(names, found.From) {
				names = append(names, found.From)
			}
		}
		return "suspected by " + human.Names(names) + " as well; then has " + human.Duration(timeLeft(same)) + " left"
	case took < time.Second:
		return fmt.Sprintf("%v (%d times)", quoted, len(same))
	}
	return fmt.Sprintf("%v (%d times in %s)", quoted, len(same), human.Duration(took))
}

// timeLeft returns the time from the first confirmation, at which the summary shows the line, to
// the final deadline of that suspicion.
func timeLeft(confirmations []memberlist.Evidence) time.Duration {
	first, last := confirmations[0], confirmations[0]
	for _, found := range confirmations[1:] {
		if found.N == 1 { // another suspicion has begun
			break
		}
		last = found
	}
	return last.At.Add(last.D).Sub(first.At)
}
