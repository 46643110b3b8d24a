package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestOwnDeathIsNotedOnceForEachIncarnation(t *testing.T) {
	s, now := loneCore(nil)
	s.recordOwnDeath(now, 1, "b")
	s.recordOwnDeath(now, 1, "c")
	s.recordOwnDeath(now, 2, s.p.Name)
	s.recordOwnDeath(now, 2, strings.Repeat("x", swim.MaxNameLen+1))
	s.recordOwnDeath(now, 2, "d")
	s.Leave(now)
	s.recordOwnDeath(now, 3, "e")
	var accusers []string
	for _, e := range historyOf(s.self).evidence {
		if e.Kind == swim.EvidenceDeclared {
			accusers = append(accusers, e.From)
		}
	}
	if !slices.Equal(accusers, []string{"b", "d"}) {
		t.Errorf("declared dead by %q", accusers)
	}
}

func TestWhichMemberShouldAnswerAStream(t *testing.T) {
	for name, change := range map[string]func(*Core, time.Time){
		"it has failed":     func(s *Core, now time.Time) { s.markGone(now, s.table.Named("b"), swim.Dead) },
		"this node leaves":  func(s *Core, now time.Time) { s.Leave(now) },
		"TCP pings are off": func(s *Core, _ time.Time) { s.p.StreamPings = false },
	} {
		s, now := loneCore(func(p *swim.Params) { p.StreamPings = true })
		s.handleAlive(now, testkit.Alive("b", 1, 9))
		if s.Reachable(now, "b") == nil || len(s.ReachableBesides(now, "c", 3)) != 1 {
			t.Fatal("a live member is not reachable")
		}
		if s.Reachable(now, "c") != nil || s.ReachableBesides(now, "b", 3) != nil {
			t.Fatal("another member than b is reachable")
		}
		change(s, now)
		if s.Reachable(now, "b") != nil || s.ReachableBesides(now, "c", 3) != nil {
			t.Errorf("b is reachable although %s", name)
		}
	}
}

func TestThreeAcksInARowShowThatTheNodeIsUnlisted(t *testing.T) {
	s, now := loneCore(nil)
	s.handleAlive(now, testkit.Alive("b", 1, 9))
	unknown, hidden := wire.Ack{Unknown: true}, wire.Ack{Got: []byte(gotHidden)}
	for i, ack := range []wire.Ack{unknown, {}, unknown, hidden, unknown, {}} {
		p := untilProbe(s, now)
		from := p.member.Endpoint()
		now, ack.SeqNo = p.sent.Add(time.Millisecond), p.seq
		p.onAck(s, now, &swim.Message{Received: now, From: from, Ack: ack})
		if got := s.Condition(now).Unlisted; got != (i == 4) {
			t.Errorf("after ack %d: Unlisted is %v", i, got)
		}
	}
}

func TestAckSaysHiddenOnlyToAFlappingMember(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) { p.ConfirmNewcomers = true })
	for range 3 {
		s.countDeath(now, "m3", false)
	}
	for i, want := range map[byte]string{2: "", 3: gotHidden} {
		name := fmt.Sprint("m", i)
		s.handleAlive(now, testkit.Alive(name, 1, i))
		if !detailsOf(s.table.Named(name)).hidden {
			t.Fatalf("%s is not hidden", name)
		}
		if got := pingBy(s, now, i, i, nil).Got; string(got) != want {
			t.Errorf("%s is told %q, want %q", name, got, want)
		}
	}
}

func TestNodeIsAliveSinceItWasLastDeclaredDead(t *testing.T) {
	merge := func(name string, state swim.State) func(*viewer) {
		return func(v *viewer) {
			v.Merge(v.now, Origin{}, []wire.NodeState{{Name: []byte(name), Incarnation: 1, State: int(state)}})
		}
	}
	gossip := func(name string) func(*viewer) {
		return func(v *viewer) {
			v.handleDead(v.now, &wire.Dead{Node: []byte(name), From: []byte("m2"), Incarnation: 1})
		}
	}
	for name, tt := range map[string]struct {
		input func(*viewer)
		died  bool
	}{
		"gossip":                    {gossip("m0"), true},
		"a push/pull":               {merge("m0", swim.Dead), true},
		"a suspicion":               {merge("m0", swim.Suspect), false},
		"gossip about another":      {gossip("m1"), false},
		"a push/pull about another": {merge("m1", swim.Dead), false},
	} {
		v := gossipingViewer(3)
		v.now = v.now.Add(time.Second)
		v.recordEvidence(v.now, v.self, swim.Evidence{Kind: swim.EvidenceRefuted, N: 1})
		tt.input(v)
		if why, _ := v.Explain(v.now, "m0"); why.Since.Equal(v.now) != tt.died {
			t.Errorf("%s: %+v", name, why)
		}
		v.now = v.now.Add(time.Second)
		v.Leave(v.now)
		if why, _ := v.Explain(v.now, "m0"); !why.Since.Equal(v.now) {
			t.Errorf("%s, and then Leave: %+v", name, why)
		}
	}
}

func TestOnlyALoneNodeWithFailedMembersHasLostThem(t *testing.T) {
	for others, want := range []bool{false, true, false} {
		s, now := loggingCore(1 + others)
		if others > 0 {
			s.markGone(now, s.table.Named("m2"), swim.Dead)
		}
		if s.Condition(now).HasLost != want {
			t.Errorf("%d other members: HasLost is %v", others, !want)
		}
	}
}

func TestThreeAnswersOverTCPShowThatUDPIsBlocked(t *testing.T) {
	s, now := loggingCore(2)
	for i := range 4 {
		p := untilProbe(s, now)
		now = p.sent
		if i < 3 {
			p.streamAnswered = true
			p.endUnacked(s, now)
		} else {
			now = ackAfter(s, p, time.Millisecond)
		}
		if got := s.Condition(now).OnlyStreams; got != (i == 2) {
			t.Errorf("after probe %d: OnlyStreams is %v", i, got)
		}
	}
}

func TestAckTellsANonMemberThatItIsUnknown(t *testing.T) {
	v := gossipingViewer(2)
	v.Handle(v.now, &swim.Message{Type: wire.TypePing, Sealing: swim.SealFallback, Ping: wire.Ping{SeqNo: 1, Node: []byte("other")}})
	v.Handle(v.now, &swim.Message{Type: wire.TypePing, From: endpointOf("x"), Ping: wire.Ping{SeqNo: 2, Node: []byte("m0"), SourceNode: []byte("x")}})
	var ack wire.Ack
	ack.Decode(v.effects().Msgs[0][1:])
	if ack.SeqNo != 2 || !ack.Unknown {
		t.Errorf("ack has SeqNo = %d, Unknown = %v; want 2, true", ack.SeqNo, ack.Unknown)
	}
}

func TestOverloadedNodeExpectsNoAnswerToAStream(t *testing.T) {
	s, now := loggingCore(2)
	setLag(s, time.Second)
	if s.Reachable(now, "m2") != nil {
		t.Error("a failed stream would be blamed on the network")
	}
}

func TestMoveIsTheCauseOfItsLeaveEvent(t *testing.T) {
	v := gossipingViewer(2)
	v.alive(v.now, v.table.Named("m1"), memberNumber(1, 2, ""), 2)
	if n := v.effects().Notices[0]; !slices.ContainsFunc(n.Why.Evidence, func(e swim.Evidence) bool { return e.Kind == swim.EvidenceMoved }) {
		t.Errorf("%+v", n.Why)
	}
}

func TestSecondPingOfAProbeUsesTheOldEncryption(t *testing.T) {
	v := gossipingViewer(2)
	(&probe{member: v.table.Named("m1")}).pingTarget(v.Core, v.now, 7)
	if d := v.effects().Datagrams[0]; d.Seq != 7 || d.Sealing != swim.SealFallback {
		t.Errorf("ping has Seq = %d, Sealing = %v; want 7, SealFallback", d.Seq, d.Sealing)
	}
}
