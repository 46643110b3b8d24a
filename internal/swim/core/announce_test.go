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
		if got := s.self.Update != nil; got != want {
			t.Errorf("after member %d an announcement is queued: %v", i, got)
		}
		s.ForgetUpdates()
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

func TestAssignedMetadataIsAnnouncedOnlyByAMemberWithCompany(t *testing.T) {
	for _, tt := range []struct {
		members           int
		leaves, announces bool
	}{{2, false, true}, {1, false, false}, {3, true, false}} {
		v := gossipingViewer(tt.members)
		if tt.leaves {
			v.Leave(v.now)
			v.ForgetUpdates()
		}
		before := v.incarnation
		v.self.Record().Meta = []byte("assigned")
		v.Expire(v.now)
		if (v.incarnation > before) != tt.announces || (v.self.Update != nil) != tt.announces {
			t.Errorf("%+v: incarnation %d, updates %+v", tt, v.incarnation, v.self.Update)
		}
	}
}

func TestFirstProbeGivesAPingDelegateAnInterval(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.UserPings = true })
	if first := s.rounds[roundProbe].At().Sub(now); first < s.p.ProbeInterval {
		t.Errorf("after %v", first)
	}
}

func TestLeaverDoesNotRepeatItsAnnouncement(t *testing.T) {
	v := gossipingViewer(2)
	v.Leave(v.now)
	v.ForgetUpdates()
	v.own.announceAgain = true
	v.hear(memberNumber(2, 1, ""))
	if v.self.Update != nil {
		t.Errorf("a node that has left queued %+v about itself, want nothing", v.self.Update)
	}
}
