package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/linkmap"
)

func TestPastFindingsKeepFewPlaces(t *testing.T) {
	var past pastFindings
	now := []linkmap.Finding{{ID: "hosts", Where: make([]linkmap.Place, maxGone)}}
	past.add(time.Unix(0, 0), now)
	if kept, _ := past.at(time.Unix(0, 0)); cap(kept[0].Where) > 256 || len(now[0].Where) != maxGone {
		t.Errorf("the past has room for %d places, and the present has %d", cap(kept[0].Where), len(now[0].Where))
	}
}

func TestPastFindingsTellNoFaultFromNotCollected(t *testing.T) {
	var past pastFindings
	for second := range int64(300) {
		if 100 <= second && second < 110 {
			past.add(time.Unix(second, 0), []linkmap.Finding{{ID: "host a"}})
		} else if second < 120 || second >= 250 {
			past.add(time.Unix(second, 0), nil)
		}
	}
	for second, want := range map[int64]string{-1: "0 true", 99: "0 false", 100: "1 false", 109: "1 false", 110: "0 false", 200: "0 true", 260: "0 false"} {
		if found, unjudged := past.at(time.Unix(second, 0)); fmt.Sprint(len(found), unjudged) != want {
			t.Errorf("at %d s: %d findings, unjudged %v; want %s", second, len(found), unjudged, want)
		}
	}
	for minute := range int64(2 * keptPeriods) {
		past.add(time.Unix(300+60*minute, 0), nil)
	}
	if len(past) != keptPeriods {
		t.Errorf("%d periods are kept", len(past))
	}
}

func TestPastFindingsAboutManyLostMembersLastADay(t *testing.T) {
	var past pastFindings
	lost := []linkmap.Finding{{ID: "hosts", Where: make([]linkmap.Place, keptPlaces)}}
	for minute := range int64(keptPeriods) {
		past.add(time.Unix(60*minute, 0), lost)
	}
	for age, want := range map[int64]int{1: 1, 24 * 60: 1, 36 * 60: 0} {
		if found, _ := past.at(time.Unix(60*(keptPeriods-age), 0)); len(found) != want {
			t.Errorf("%d minutes ago: %d findings, want %d", age, len(found), want)
		}
	}
}

func TestPastFindingsKeepAShortGap(t *testing.T) {
	var past pastFindings
	past.add(time.Unix(0, 0), nil)
	past.add(time.Unix(50, 0), nil)
	if _, unjudged := past.at(time.Unix(40, 0)); !unjudged {
		t.Error("the map was judged at 0 s and 50 s, and 40 s counts as judged; want unjudged")
	}
}

func TestLinkLeadsToItsOwnFaultAtItsWorst(t *testing.T) {
	var past pastFindings
	type sample struct {
		since, probes int64
		loss          float64
	}
	// Two cuts with a break are one fault. Another one begins at 8 s.
	for second, s := range []sample{{}, {1, 4, 1}, {1, 40, 0.85}, {}, {}, {1, 150, 0.53}, {1, 100, 0.2}, {}, {8, 90, 1}} {
		var found []linkmap.Finding
		if s.loss > 0 {
			found = []linkmap.Finding{{ID: "a", Symptom: linkmap.Lossy, Since: time.Unix(s.since, 0), Samples: int(s.probes), Loss: s.loss}}
		}
		past.add(time.Unix(int64(second), 0), found)
	}
	for since, want := range map[time.Time]string{
		time.Unix(1, 0): "0.85 until 7, break 3 to 5",
		time.Unix(8, 0): "lasts",
		{}:              "lasts",
		time.Unix(3, 0): "",
	} {
		var r Report
		past.describe(&r, "a", since, time.Unix(8, 0))
		got := ""
		if r.Lasts {
			got = "lasts"
		}
		if r.Ended != nil {
			got += fmt.Sprint(r.Ended.Loss, " until ", r.Ended.Until.Unix())
		}
		for _, b := range r.Breaks {
			got += fmt.Sprint(", break ", b.From.Unix(), " to ", b.Until.Unix())
		}
		if got != want {
			t.Errorf("the fault since %d s: %q, want %q", since.Unix(), got, want)
		}
	}
}

func TestMemberWithTooManyChangesIsUnknown(t *testing.T) {
	r := &record{Member: Member{Name: "a"}}
	for i := range int64(2 * keptChanges) {
		r.change([]memberlist.NodeStateType{memberlist.StateAlive, memberlist.StateDead}[i%2], time.Unix(i, 0))
	}
	m := members{byName: map[string]*record{"a": r}}
	for second, want := range map[int64]string{1: "unknown", keptChanges: "unknown", keptChanges + 1: "failed", keptChanges + 2: "alive"} {
		if got := m.asOf(time.Unix(second, 0)); len(got) != 1 || got[0].State != want {
			t.Errorf("at %d s: %+v; want one member that is %s", second, got, want)
		}
	}
	if got := m.asOf(time.Unix(-1, 0)); len(got) > 0 || len(r.changes) > keptChanges {
		t.Errorf("before it joined: %+v, with %d changes; want no member, and at most %d", got, len(r.changes), keptChanges)
	}
}
