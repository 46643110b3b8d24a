package core

import (
	"testing"
	"time"
)

// X7: a node that receives a message only now and then delays the end of a suspicion. Each delay is as long as the
// node was deaf, and their sum has a limit.
func TestIsolatedNodeExtendsASuspicionWithinBounds(t *testing.T) {
	s, now := crowdedCore(2, nil)
	accused := s.table.Named("m1")
	s.suspect(now, accused, suspectMsg{incarnation: 1, from: s.p.Name})
	sp := detailsOf(accused).suspicion
	due, deafFor := sp.deadline(), time.Second
	for i := 1; i <= 2*maxExtensions*int(sp.min/deafFor); i++ {
		now := sp.deadline()
		makeDeaf(s, now, deafFor)
		suspicionTimer{accused}.onTimer(s, now)
		if !sp.timer.At().After(now) {
			t.Fatalf("a deaf node ends a suspicion at %v, due at %v", sp.timer.At(), now)
		}
		s.observeReception(now)
		if got, want := sp.deadline().Sub(due), min(time.Duration(i)*deafFor, maxExtensions*sp.min); got != want {
			t.Fatalf("deaf for %d times %v, the suspicion was put off by %v, want %v", i, deafFor, got, want)
		}
		if err := s.CheckAt(now); err != nil {
			t.Fatal(err)
		}
	}
}

// makeDeaf lets the last answer of any member be that long ago, and the probe after it fail.
func makeDeaf(s *Core, now time.Time, d time.Duration) {
	s.health.Received(now.Add(-d))
	s.health.Answered(now.Add(-d))
	s.health.DetectIsolation(now, now.Add(-d))
}
