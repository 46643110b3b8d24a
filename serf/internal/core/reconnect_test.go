package core

import (
	"strconv"
	"testing"
)

func TestReconnectPrefersRecentFailures(t *testing.T) {
	const pods, rounds = 72, 2000
	s := newStory()
	for i := range pods {
		s.do("wait", "", 600)
		s.do("join", strconv.Itoa(i), 0)
		s.do("fail", strconv.Itoa(i), 0)
	}
	s.Take()
	s.do("wait", "", 30*rounds)
	dials := map[string]int{}
	for _, to := range s.Take().Dials {
		dials[to.Name]++
	}
	if last := dials[strconv.Itoa(pods-1)]; last < rounds/5 || len(dials) != pods {
		t.Errorf("the last failure has %d dials in %d rounds, and %d members have any", last, rounds, len(dials))
	}
}

func TestForcedLeaveEndsTheSearchForAnyName(t *testing.T) {
	for verb, want := range map[string]int{"leave-intent": 1, "prune-intent": 1, "join-intent": 0, "left-in-push/pull": 0} {
		s := newStory()
		s.do(verb, "reaped long ago", 5)
		s.do(verb, "reaped long ago", 5)
		if got := s.Take().Abandoned; len(got) != want {
			t.Errorf("%s: abandons %q, want %d names", verb, got, want)
		}
	}
}

func TestLargeClusterSharesTheDialsOfOlderFailures(t *testing.T) {
	const members, failed, rounds = 200, 10, 200
	s := among(members)
	for i := range failed {
		s.do("wait", "", 600)
		s.do("join", "pod"+strconv.Itoa(i), 0)
		s.do("fail", "pod"+strconv.Itoa(i), 0)
	}
	s.Take()
	s.do("wait", "", 30*rounds)
	if dials := len(s.Take().Dials); dials == 0 || dials > 3*rounds*failed/members {
		t.Errorf("%d dials in %d rounds", dials, rounds)
	}
}
