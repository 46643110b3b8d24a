package core

import (
	"testing"
	"time"
)

// This file covers "Avoiding false positives" in docs/protocol.md.
// It tests local isolation, as does the script testdata/protocol/isolation.txt. The script
// doubtful.txt tests degraded local health.

// X7: a node that receives a message only now and then delays the end of a suspicion. Each delay is
// as long as the node was isolated, and their sum has a limit.
func TestIsolatedNodeExtendsASuspicionWithinBounds(t *testing.T) {
	s, now := crowdedCore(2, nil)
	suspected := s.table.Named("m1")
	s.suspect(now, suspected, suspectMsg{incarnation: 1, from: s.p.Name})
	sp := detailsOf(suspected).suspicion
	due, isolatedFor := sp.deadline(), time.Second
	for i := 1; i <= 2*maxExtensions*int(sp.min/isolatedFor); i++ {
		now := sp.deadline()
		makeIsolated(s, now, isolatedFor)
		suspicionTimer{suspected}.onTimer(s, now)
		if !sp.timer.At().After(now) {
			t.Fatalf("an isolated node ends a suspicion at %v, due at %v", sp.timer.At(), now)
		}
		s.observeReception(now)
		if got, want := sp.deadline().Sub(due), min(time.Duration(i)*isolatedFor, maxExtensions*sp.min); got != want {
			t.Fatalf("isolated for %d times %v, the suspicion was extended by %v, want %v", i, isolatedFor, got, want)
		}
		if err := s.CheckAt(now); err != nil {
			t.Fatal(err)
		}
	}
}

// makeIsolated lets the last answer of any member be that long ago, and the probe after it fail.
func makeIsolated(s *Core, now time.Time, d time.Duration) {
	s.health.Received(now.Add(-d))
	s.health.Answered(now.Add(-d))
	s.health.DetectIsolation(now, now.Add(-d))
}
