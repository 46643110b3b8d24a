package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// endSuspectSyncs ends push/pulls with suspects until no further one begins, and returns their number.
func endSuspectSyncs(s *Core, now time.Time, ok bool) (n int) {
	for s.suspectPulls > 0 && n < 10 {
		for id, d := range s.dials {
			if _, withSuspect := d.handler.(suspectSync); withSuspect {
				s.Dialed(now, id, ok)
				n++
			}
		}
	}
	return n
}

func TestRefutationIsFetchedFromAMemberThatAnswersOnlyTCP(t *testing.T) {
	for name, tt := range map[string]struct {
		ackAge     time.Duration
		suspicions uint32
		ok         bool
		want       int
	}{
		"a recent ack":       {time.Second, 1, true, 2},
		"an old ack":         {4 * time.Second, 1, true, 0},
		"a failed push/pull": {time.Second, 1, false, 1},
		"many suspicions":    {time.Second, 5, true, 2},
	} {
		s, now, m := withSlowMember()
		s.p.PushPullInterval = time.Minute
		s.recordEvidence(now.Add(-tt.ackAge), m, swim.Evidence{Kind: swim.EvidenceStreamOK})
		for i := range tt.suspicions {
			s.handleSuspect(now, &wire.Suspect{Incarnation: i + 1, Node: []byte("m1"), From: []byte("m2")})
		}
		if got := endSuspectSyncs(s, now, tt.ok); got != tt.want {
			t.Errorf("%s: %d push/pulls, want %d", name, got, tt.want)
		}
	}
}

func TestProbeThatOnlyTCPAnswersFetchesTheRefutationAndProlongsTheNext(t *testing.T) {
	s, now, m := withSlowMember()
	s.p.PushPullInterval = time.Minute
	setRoundTrip(m, 380*time.Millisecond)
	s.startProbe(now, m)
	p := detailsOf(m).probe
	suspectAll(s, now, 1)
	p.pingOverStream(s, now)
	s.Dialed(now, p.stream, true)
	p.endUnacked(s, now)
	if s.suspectPulls != 1 {
		t.Errorf("%d push/pulls, want 1", s.suspectPulls)
	}
	if wait := min(s.indirectWait(m), p.indirectAckWait(s)); wait < 900*time.Millisecond {
		t.Errorf("the next TCP ping gets %v", wait)
	}
}

func TestOverloadedNodeFetchesNoRefutation(t *testing.T) {
	s, now, m := withSlowMember()
	s.p.PushPullInterval = time.Minute
	s.recordEvidence(now, m, swim.Evidence{Kind: swim.EvidenceStreamOK})
	s.adjustHealth(1)
	s.health.Paused(2 * time.Second)
	suspectAll(s, now, 1)
	if s.suspectPulls != 0 {
		t.Errorf("%d push/pulls", s.suspectPulls)
	}
}
