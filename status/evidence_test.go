package status

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestSummaryHasNoRepeats(t *testing.T) {
	at := func(second int64, kind memberlist.EvidenceKind, from string) memberlist.Evidence {
		return memberlist.Evidence{At: time.Unix(second, 0), Kind: kind, From: from, D: time.Second, N: 2}
	}
	var got []string
	for _, line := range summarize([]memberlist.Evidence{
		at(0, memberlist.EvidenceAckLate, ""), at(0, memberlist.EvidenceNack, ""), at(0, memberlist.EvidenceNack, ""),
		at(1, memberlist.EvidenceAccused, "a"), at(2, memberlist.EvidenceConfirmed, "b"),
		at(3, memberlist.EvidenceAckLate, ""), at(4, memberlist.EvidenceConfirmed, "c"),
		at(5, memberlist.EvidenceDead, ""), at(5, memberlist.EvidenceStreamFailed, ""), at(6, memberlist.EvidenceProbeFailed, ""),
		at(7, memberlist.EvidenceRefuted, ""), at(8, memberlist.EvidenceAckLate, ""), at(9, memberlist.EvidenceRefuted, ""),
		at(10, memberlist.EvidenceAckLate, ""),
	}) {
		got = append(got, line.At.UTC().Format("5 ")+line.Text)
	}
	want := []string{
		"0 no ack within 1.0s (2 times in 3.0s)", "0 an indirect ping got no answer either (2 times)",
		"1 suspected by a; has 1.0s to refute", "2 suspected by b, c as well; then has 3.0s left", "5 failed",
		"7 alive at incarnation 2 (2 times in 2.0s)", "8 no ack within 1.0s", "10 no ack within 1.0s",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCrashIsKnownDespiteLaterEvidence(t *testing.T) {
	for cause, want := range map[memberlist.EvidenceKind]bool{memberlist.EvidenceRefused: true, memberlist.EvidenceExpired: false} {
		var r record
		r.verdict.Evidence = []memberlist.Evidence{{Kind: cause}, {Kind: memberlist.EvidenceDead}, {Kind: memberlist.EvidenceStreamFailed}}
		if r.crashed() != want {
			t.Errorf("%v: crashed is %v", r.verdict.Evidence, !want)
		}
	}
}

func TestTimeLeftCountsFromTheTimeOfItsLine(t *testing.T) {
	confirmed := func(ms int64, from string, n int, left time.Duration) memberlist.Evidence {
		return memberlist.Evidence{At: time.UnixMilli(ms), Kind: memberlist.EvidenceConfirmed, From: from, N: n, D: left}
	}
	first := []memberlist.Evidence{confirmed(0, "b", 1, 11*time.Second), confirmed(2300, "c", 2, 1400*time.Millisecond)}
	later := []memberlist.Evidence{confirmed(60000, "c", 1, 11*time.Second)}
	want := Evidence{time.UnixMilli(0), "suspected by b, c as well; then has 3.7s left"}
	for _, evidence := range [][]memberlist.Evidence{first, slices.Concat(first, later)} {
		if got := summarize(evidence); !slices.Equal(got, []Evidence{want}) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
