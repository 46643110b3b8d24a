package core

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover the restarts under "Joining and healing" in docs/protocol.md.

// seedAfterLeaves returns a node among ten that has reaped m1 to m4.
func seedAfterLeaves() *viewer {
	seed := newViewer(0, 10)
	for i := 1; i <= 4; i++ {
		seed.lose(fmt.Sprint("m", i), swim.Left)
	}
	seed.now = seed.now.Add(seed.p.GossipToDead + time.Second)
	seed.reap(seed.now)
	seed.effects()
	return seed
}

// mergeListOf lets v merge the member list of another node, and returns the dead messages that v
// sends because of it.
func (v *viewer) mergeListOf(t *testing.T, other *viewer, partial bool) (sent []wire.Dead) {
	var states []wire.NodeState
	for _, e := range other.AppendEntries(nil) {
		states = append(states, e.Wire(new(swim.Versions)))
	}
	origin, _ := v.BeginMerge(netip.Addr{}, false, nil, len(states))
	if partial {
		origin = origin.Partial()
	}
	v.Merge(v.now, origin, states)
	for _, msg := range v.effects().Msgs {
		if wire.Type(msg[0]) != wire.TypeDead {
			continue
		}
		var d wire.Dead
		if _, err := d.Decode(msg[1:]); err != nil {
			t.Fatal(err)
		}
		sent = append(sent, d)
	}
	return sent
}

func TestEachRestartedMemberGetsItsFormerLeaveMessage(t *testing.T) {
	seed := seedAfterLeaves()
	for i := 1; i <= 4; i++ {
		restarted := newViewer(i, 0)
		for _, d := range seed.mergeListOf(t, restarted, false) {
			restarted.handleDead(restarted.now, &d)
		}
		if got := restarted.Incarnation(); got != 2 {
			t.Errorf("m%d has the incarnation %d after its join, want 2", i, got)
		}
	}
}

func TestMemberThatHasNotRestartedGetsNoLeaveMessage(t *testing.T) {
	seed := seedAfterLeaves()
	if sent := seed.mergeListOf(t, newViewer(1, 4), false); len(sent) > 0 {
		t.Errorf("after a partition the seed sends %v, want no dead message", sent)
	}
	if sent := seed.mergeListOf(t, newViewer(4, 0), true); len(sent) > 0 {
		t.Errorf("after a delta sync with one difference the seed sends %v, want no dead message", sent)
	}
	if sent := seed.mergeListOf(t, newViewer(20, 0), false); len(sent) > 0 {
		t.Errorf("a new name gets %v, want no dead message", sent)
	}
}

// A restarted member continues above the incarnation of its former process, even a forged one.
func TestRestartedMemberRefutesAboveAForgedIncarnation(t *testing.T) {
	seed := newViewer(0, 10)
	seed.hear(memberNumber(1, uint32(seed.now.Unix()+maxJump), ""))
	forged := seed.table.Named("m1").Incarnation()
	seed.lose("m1", swim.Dead)
	seed.now = seed.now.Add(seed.p.GossipToDead + time.Second)
	seed.reap(seed.now)
	seed.effects()

	restarted := newViewer(1, 0)
	restarted.now = seed.now
	for _, d := range seed.mergeListOf(t, restarted, false) {
		restarted.handleDead(restarted.now, &d)
	}
	for range 3 {
		seed.hear(memberNumber(1, restarted.Incarnation(), ""))
		m := seed.table.Named("m1")
		if m.State() != swim.Alive || m.Incarnation() <= forged {
			t.Fatalf("the seed lists m1 as %v at %d, want alive above %d", m.State(), m.Incarnation(), forged)
		}
		suspect := wire.Suspect{Incarnation: m.Incarnation(), Node: []byte("m1"), From: []byte("m2")}
		seed.handleSuspect(seed.now, &suspect)
		if m.State() != swim.Suspect {
			t.Fatalf("the seed lists m1 as %v after a suspect message, want suspect", m.State())
		}
		restarted.handleSuspect(restarted.now, &suspect)
	}
}

// Members that have just restarted are unverified, and a push/pull can still list their former
// processes as left. Each gets a ping, and is removed if it does not refute.
func TestUnverifiedMemberIsNotRemovedByAPushPullWithoutAPing(t *testing.T) {
	const members = 5 * admit.MaxUnverifiedQuestions
	s, now := loneCore(func(p *swim.Params) { p.ProbeInterval = 0 })
	var states []wire.NodeState
	for i := range members {
		a := testkit.Alive(fmt.Sprint("restarted-", i), 1, byte(2+i))
		s.handleAlive(now, a)
		s.setUnverified(s.table.Find(a.Node), true)
		states = append(states, wire.NodeState{Name: a.Node, Incarnation: 1, State: int(swim.Left)})
	}
	for range 100 { // a large cluster, in which few nodes ping at once
		s.handleAlive(now, testkit.Alive(fmt.Sprint("other-", s.table.Len()), 1, 100))
	}
	now = pass(s, now, time.Minute)
	s.Merge(now, Origin{}, states)
	if got := len(s.fx.Datagrams); got != admit.MaxUnverifiedQuestions {
		t.Errorf("%d members are pinged at once, want %d", got, admit.MaxUnverifiedQuestions)
	}
	pinged := map[string]bool{}
	observe(s, now, 2*maxLeaveCheckTime, func(fx *swim.Effects) {
		for _, d := range fx.Datagrams {
			if strings.HasPrefix(d.To.Name, "restarted-") && !s.Member(d.To.Name).Gone() {
				pinged[d.To.Name] = true
			}
		}
	})
	if removed := s.table.Count(swim.Left); len(pinged) != members || removed != members {
		t.Errorf("%d members are pinged and %d removed, want %d of each", len(pinged), removed, members)
	}
}

// A node can suspect a new member during its own outage. Its gossip is lost then, and no checksum
// shows a suspicion, so only a reminder lets the member refute. Other nodes send none, because a
// forged member may have a third party's address.
func TestOnlyTheAccuserRemindsAnUnverifiedSuspect(t *testing.T) {
	for msg, want := range map[suspectMsg]bool{
		{incarnation: 1, from: "me", ownProbe: true}: true,
		{incarnation: 1, from: "me"}:                 false, // forged
		{incarnation: 1, from: "m1"}:                 false,
	} {
		s, m, now := coreWithUnverifiedSuspect(msg)
		if got := isReminded(s, m, now); got != want {
			t.Errorf("after %+v, the member is reminded: %v, want %v", msg, got, want)
		}
	}
}

func TestUnverifiedSuspectTakesNoReminderFromAnother(t *testing.T) {
	s, _, now := coreWithUnverifiedSuspect(suspectMsg{incarnation: 1, from: "me", ownProbe: true})
	now = pass(s, now, s.p.ProbeInterval/3)
	m := s.table.Named("m7")
	s.beginSuspicion(now, m, "m1", false)
	if !isReminded(s, m, now) {
		t.Error("the verified suspect gets no reminder, want one")
	}
}

// coreWithUnverifiedSuspect returns a core that probes nobody, and has applied msg to a new member.
func coreWithUnverifiedSuspect(msg suspectMsg) (*Core, *member, time.Time) {
	s, now := crowdedCore(100, nil)
	s.roundsProbe.end(s, now, 0)
	s.timers.Remove(&s.rounds[roundProbe])
	s.handleAlive(now, testkit.Alive("restarted", 1, 200))
	m := s.table.Named("restarted")
	s.setUnverified(m, true)
	s.suspect(now, m, msg)
	return s, m, now
}

// isReminded reports whether the suspect m gets a packet well after the minimum timeout.
func isReminded(s *Core, m *member, now time.Time) (reminded bool) {
	now = pass(s, now, 2*detailsOf(m).suspicion.min)
	observe(s, now, 2*remindIntervals*s.p.ProbeInterval, func(fx *swim.Effects) {
		for _, d := range fx.Datagrams {
			reminded = reminded || d.To.Name == m.Name()
		}
	})
	return reminded
}
