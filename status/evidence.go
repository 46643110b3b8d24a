package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
)

// probeSteps are the kinds of evidence that a probe without an answer leaves.
var probeSteps = []memberlist.EvidenceKind{
	memberlist.EvidenceAckLate, memberlist.EvidenceHelpers, memberlist.EvidenceNack, memberlist.EvidenceStreamFailed, memberlist.EvidenceProbeFailed,
}

// summarize returns the evidence without repeats. What recurs before the member fails, leaves or refutes has one line,
// at its first time. The rest of a probe that was under way when the member failed has none.
func summarize(evidence []memberlist.Evidence) []Evidence {
	var repeats [][]memberlist.Evidence
	line, dead := map[memberlist.EvidenceKind]int{}, false
	for _, found := range evidence {
		if dead && slices.Contains(probeSteps, found.Kind) {
			continue
		}
		i, ok := line[found.Kind]
		if !ok || found.Kind == memberlist.EvidencePaused { // each pause has its own length
			i, repeats = len(repeats), append(repeats, nil)
		}
		line[found.Kind], repeats[i] = i, append(repeats[i], found)
		dead = found.Kind == memberlist.EvidenceDead
		if dead || found.Kind == memberlist.EvidenceLeft || found.Kind == memberlist.EvidenceRefuted {
			clear(line)
		}
	}
	lines := []Evidence{}
	for _, same := range repeats {
		lines = append(lines, Evidence{same[0].At, sayOnce(same)})
	}
	return lines
}

// sayOnce returns one sentence for pieces of evidence of the same kind.
func sayOnce(same []memberlist.Evidence) string {
	first, took := same[0], same[len(same)-1].At.Sub(same[0].At)
	switch {
	case len(same) == 1:
		return first.String()
	case first.Kind == memberlist.EvidenceConfirmed:
		var names []string
		for _, found := range same {
			names = append(names, found.From)
		}
		return "suspected by " + human.Names(names) + " as well"
	case took < time.Second:
		return fmt.Sprintf("%v (%d times)", first, len(same))
	}
	return fmt.Sprintf("%v (%d times in %s)", first, len(same), human.Duration(took))
}
