package core

import (
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestRemovalIsCompleteWhenTheLastMemberHasAsked(t *testing.T) {
	s, now := loggingCore(3)
	if ticket, _ := s.AwaitRemoval(); ticket != 0 {
		t.Fatal("a node that stays waits for its removal")
	}
	s.Leave(now)
	ticket, _ := s.AwaitRemoval()
	s.goodbye.questioned = now
	for _, member := range []byte{2, 2, 3} {
		pingBy(s, now, member, member, nil)
		done := slices.ContainsFunc(s.fx.Completed, func(c swim.Completion) bool { return c.Ticket == ticket && c.OK })
		if done != (member == 3) {
			t.Errorf("after the question of m%d: complete is %v", member, done)
		}
	}
}
