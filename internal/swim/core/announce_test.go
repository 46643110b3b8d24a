package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestUnsentAnnouncementIsRepeatedOnlyOnce(t *testing.T) {
	s, now := loneCore(nil)
	s.announce(now)
	s.dropGossip()
	for i, want := range []bool{true, false} {
		s.handleAlive(now, testkit.Alive(fmt.Sprint("m", i), 1, byte(i+2)))
		if got := s.self.News != nil; got != want {
			t.Errorf("after member %d an announcement is queued: %v", i, got)
		}
		s.ForgetNews()
	}
}

func TestUpdateWaitsLongerOnlyForALiveMemberWithoutFlags(t *testing.T) {
	s, now := loneCore(announcingFlags)
	s.rtt.Observe(time.Millisecond)
	addLikeSelf(s, now, "b", 2)
	before := s.SpreadTime(0)
	s.handleAlive(now, testkit.Alive("original", 1, 3))
	with := s.SpreadTime(0)
	s.markGone(now, s.table.Named("original"), swim.Dead)
	if after := s.SpreadTime(0); before >= with || with != 2*s.p.GossipInterval || after != before {
		t.Errorf("%v before, %v with, and %v after such a member", before, with, after)
	}
}
