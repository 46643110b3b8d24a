package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// MayMerge takes a table of one entry for that of a new node, also from another cluster.
func TestSilentNodeDoesNotLookAlone(t *testing.T) {
	s, now := crowdedCore(5, nil)
	s.noteReception(now)
	entries := s.EntriesToSend(now.Add(time.Minute), nil)
	if len(entries) != s.table.Len() || entries[0].Node.State != swim.Alive {
		t.Fatalf("%d entries of %d, and the first is %v", len(entries), s.table.Len(), entries[0].Node.State)
	}
	for _, e := range entries[1:] {
		if e.Node.State != swim.Suspect || e.Incarnation != 0 {
			t.Errorf("%s is %v at %d", e.Node.Name, e.Node.State, e.Incarnation)
		}
	}
}
