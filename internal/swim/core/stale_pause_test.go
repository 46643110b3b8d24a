package core

import (
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// gossipAbout gives the core an alive message about a new member, in a packet.
func gossipAbout(s *Core, now time.Time, name string) {
	s.Handle(now, &swim.Message{Type: wire.TypeAlive, Alive: *testkit.Alive(name, 1, 200)})
}

// listWith gives the core a member list that has this member as alive.
func listWith(s *Core, now time.Time, name string, isJoin bool) {
	a := testkit.Alive(name, 1, 201)
	state := wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: a.Incarnation, Vsn: a.Vsn}
	origin, _ := s.BeginMerge(netip.Addr{}, isJoin, nil, 1)
	s.Merge(now, origin, []wire.NodeState{state})
}

// A process that wakes may run its timers first, or read its sockets first.
func TestBacklogOfAPauseAddsNoMember(t *testing.T) {
	for _, timersFirst := range []bool{false, true} {
		s, now := crowdedCore(40, nil)
		s.observeReception(now)
		now = now.Add(2 * time.Minute)
		if timersFirst {
			s.Expire(now)
		}
		gossipAbout(s, now, "first packet")
		now = pass(s, now, 900*time.Millisecond)
		gossipAbout(s, now, "last packet")
		listWith(s, now, "old list", false)
		listWith(s, now, "own join", true)
		now = pass(s, now, 100*time.Millisecond)
		gossipAbout(s, now, "new packet")
		listWith(s, now, "new list", false)
		for name, want := range map[string]bool{
			"first packet": false, "last packet": false, "old list": false,
			"own join": true, "new packet": true, "new list": true,
		} {
			if got := s.table.Named(name) != nil; got != want {
				t.Errorf("timers first: %v; the member from the %s is listed: %v, want %v", timersFirst, name, got, want)
			}
		}
	}
}

func TestPauseDropsAliveMessagesAboutOthers(t *testing.T) {
	for pause, want := range map[time.Duration]bool{5 * time.Second: true, time.Minute: false} {
		s, now := crowdedCore(40, nil)
		gossipAbout(s, now, "new")
		s.checkPause(now.Add(pause))
		if got := s.table.Named("new").Update != nil; got != want {
			t.Errorf("after a pause of %v, the join is still to be gossiped: %v, want %v", pause, got, want)
		}
	}
}

// A list whose alive members were ignored does not show that a silent member has gone.
func TestIgnoredListCausesNoSuspicion(t *testing.T) {
	s, now := crowdedCore(5, nil)
	s.observeReception(now)
	now = now.Add(time.Minute)
	s.observeReception(now)
	s.PingStale(now)
	s.reconcile.Stale.Synced(now)
	if name, ok := s.reconcile.Stale.NextSilent(now.Add(time.Second)); ok {
		t.Errorf("%s is taken for gone, want no member", name)
	}
}

func TestPushPullAfterAPauseWaitsForTheBacklog(t *testing.T) {
	s, now := crowdedCore(5, nil)
	s.observeReception(now)
	now = now.Add(time.Minute)
	s.checkPause(now)
	if wait := s.rounds[roundPushPull].At().Sub(now); wait != time.Second {
		t.Errorf("the push/pull begins after %v, want 1s", wait)
	}
}

func TestOutageLeavesNoBacklog(t *testing.T) {
	s, now := crowdedCore(40, nil)
	s.observeReception(now)
	now = pass(s, now, 2*time.Minute)
	listWith(s, now, "first list", false)
	gossipAbout(s, now.Add(100*time.Millisecond), "next gossip round")
	for _, name := range []string{"first list", "next gossip round"} {
		if s.table.Named(name) == nil {
			t.Errorf("the member from the %s is not listed", name)
		}
	}
}

// A joining node of hashicorp/memberlist sends its record only once, until its next push/pull.
func TestWokenSeedListsOnlyTheJoiningNode(t *testing.T) {
	for entries, want := range map[int]bool{1: true, 2: false} {
		s, now := crowdedCore(0, nil)
		s.observeReception(now)
		now = now.Add(time.Minute)
		a := testkit.Alive("new", 1, 201)
		origin, _ := s.BeginMerge(netip.Addr{}, false, nil, entries)
		s.Merge(now, origin.ForeignJoin(), []wire.NodeState{{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: a.Incarnation, Vsn: a.Vsn}})
		if got := s.table.Named("new") != nil; got != want {
			t.Errorf("a member from a join with %d entries is listed: %v, want %v", entries, got, want)
		}
	}
}
