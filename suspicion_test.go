package memberlist

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"time"
)

// The kinds of evidence are written down twice: in suspicion.go for users, and in internal/swim.
// Both lists must have the same names in the same order, because a kind is converted by its number.
func TestEvidenceKindsAreThoseOfTheProtocol(t *testing.T) {
	kinds := func(file string) (names []string) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^\t(Evidence[A-Z]\w+)( EvidenceKind = iota)?( +//.*)?$`).FindAllStringSubmatch(string(source), -1) {
			names = append(names, m[1])
		}
		return names
	}
	users, protocol := kinds("suspicion.go"), kinds("internal/swim/explain.go")
	if len(users) != int(EvidenceVanished)+1 || !slices.Equal(users, protocol) {
		t.Errorf("users have %d kinds\n%v\nthe protocol has\n%v", EvidenceVanished+1, users, protocol)
	}
}

func TestExplanationIsReadable(t *testing.T) {
	at := time.Date(2000, 1, 1, 12, 0, 0, 0, time.UTC)
	why := Explanation{Node: "a", State: StateDead, Since: at.Add(2 * time.Second), Evidence: []Evidence{
		{At: at, Kind: EvidenceAckLate, D: 51 * time.Millisecond},
		{At: at.Add(2 * time.Second), Kind: EvidenceDead},
	}}
	if got, want := why.String(), "a: dead since 12:00:02.000\n12:00:00.000 no ack within 51ms\n12:00:02.000 failed"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestExplanationSaysThatAMemberIsHidden(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	why := Explanation{Node: "a", State: StateAlive, Since: noon, HeldUntil: noon.Add(time.Minute)}
	if got, want := why.String(), "a: alive since 12:00:00.000, but hidden until 12:01:00.000 (FlapHold)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
