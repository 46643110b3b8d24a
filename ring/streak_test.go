package ring

import (
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// evidenceOf turns a letter into evidence: ? is a push/pull, ! a failed probe of this node, a small letter an accuser,
// and a capital one a confirmation.
func evidenceOf(letter rune) memberlist.Evidence {
	switch letter {
	case '?':
		return memberlist.Evidence{Kind: memberlist.EvidenceHearsay}
	case '!':
		return memberlist.Evidence{Kind: memberlist.EvidenceProbeFailed}
	case 'X', 'Y':
		return memberlist.Evidence{Kind: memberlist.EvidenceConfirmed, From: strings.ToLower(string(letter))}
	}
	return memberlist.Evidence{Kind: memberlist.EvidenceAccused, From: string(letter)}
}

func TestOneAccuserCausesNoLastingRelapse(t *testing.T) {
	for series, want := range map[string]bool{ // each word is a suspicion of 0.8 s, and of 0.4 s more for each dash
		"x x x x x":     false,
		"? ? ? ? ?":     false,
		"? x ? x ?":     false,
		"x- x- x- x-":   true,
		"x y x y x":     true,
		"!s !s !s !s":   true,
		"xY xY xY xY":   true,
		"?X ?X ?X ?X":   false,
		"!s y z x x":    true,
		"!s y z x x x":  false,
		"x x x x y z y": true,
	} {
		var recent suspicions
		why := memberlist.Explanation{RTT: 700 * time.Millisecond}
		now := time.Unix(1_800_000_000, 0)
		show := func(state memberlist.NodeStateType, lasts time.Duration) {
			for range 2 { // a change of another member repeats the state
				recent = recent.after(now, []*memberlist.Node{{Name: "a", State: state}})
				recent.dismissStreaks(func(string) (memberlist.Explanation, bool) { return why, true })
			}
			now = now.Add(lasts)
		}
		for word := range strings.FieldsSeq(series) {
			for _, letter := range strings.TrimRight(word, "-") {
				why.Evidence = append(why.Evidence, evidenceOf(letter))
			}
			show(memberlist.StateSuspect, time.Duration(2+strings.Count(word, "-"))*400*time.Millisecond)
			why.Evidence = append(why.Evidence, memberlist.Evidence{Kind: memberlist.EvidenceRefuted})
			show(memberlist.StateAlive, 5*time.Second)
		}
		if got := recent["a"].relapsed(); got != want {
			t.Errorf("%s: relapsed is %v", series, got)
		}
	}
}

func TestDistantMemberKeepsItsKeysAgainstOneAccuser(t *testing.T) {
	run(t, 4, Options{}, func(c *cluster) {
		slow := memberlisttest.Faults{Latency: 300 * time.Millisecond}
		for _, other := range []string{"1", "2", "3"} {
			c.network.SetLink("0", other, slow)
			c.network.SetLink(other, "0", slow)
		}
		time.Sleep(time.Minute)
		accuser := c.network.Transport("accuser")
		for i := range 10 {
			suspect := wire.Suspect{Incarnation: uint32(20 + 2*i), Node: []byte("0"), From: []byte("3")}
			_, err := accuser.WriteTo(suspect.Append(nil), "10.0.0.2:7946")
			check(c.T, err)
			time.Sleep(100 * time.Millisecond)
			suspected := len(c.rings[1].Snapshot().members) == 3
			time.Sleep(5 * time.Second)
			if back := c.untilOthersHave(4); back > 0 || !suspected {
				c.Errorf("suspect message %d: suspected %v; its keys are back %v late", i, suspected, back)
			}
		}
	})
}
