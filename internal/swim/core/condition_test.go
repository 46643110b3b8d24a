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
	s.noteOwnDeath(now, 1, "b")
	s.noteOwnDeath(now, 1, "c")
	s.noteOwnDeath(now, 2, s.p.Name)
	s.noteOwnDeath(now, 2, strings.Repeat("x", swim.MaxNameLen+1))
	s.noteOwnDeath(now, 2, "d")
	s.Leave(now)
	s.noteOwnDeath(now, 3, "e")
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
		s.probeAcked(now, now, p, &from, &ack)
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
