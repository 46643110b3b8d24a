package status

import (
	"fmt"
	"testing"
	"time"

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
