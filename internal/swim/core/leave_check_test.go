package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// A member that has never answered this node is verified by its age alone.
func TestLeavingMemberGetsATombstoneOnlyIfItIsVerified(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Second: false, time.Hour: true} {
		s, now := loneCore(nil)
		s.handleAlive(now, testkit.Alive("b", 1, 2))
		b := s.table.Named("b")
		s.setUnverified(b, true)
		now = now.Add(age)
		s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("b"), From: []byte("b")})
		s.acceptLeave(now, b)
		s.reap(now.Add(time.Minute))
		take(s, new(swim.Effects))
		if got := s.reconcile.HasTombstone([]byte("b"), 1); got != want {
			t.Errorf("a member that leaves after %v has a tombstone: %v, want %v", age, got, want)
		}
	}
}
