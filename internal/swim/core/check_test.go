package core

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// TestCheckNotices shows that CheckAt finds each broken invariant of the core.
func TestCheckNotices(t *testing.T) {
	for _, tt := range []struct {
		name string
		do   func(s *Core, now time.Time, b *member)
		want string
	}{
		{"health score", func(s *Core, _ time.Time, _ *member) {
			s.p.AwarenessMax++
			s.adjustHealth(s.p.AwarenessMax)
			s.p.AwarenessMax--
		}, "health score 8"},
		{"lost itself", func(s *Core, _ time.Time, _ *member) { s.self = new(*s.self) }, "lost itself"},
		{"lists itself as dead", func(s *Core, now time.Time, _ *member) {
			self := s.self.Record().Copy()
			self.State = swim.Dead
			s.table.Set(s.self, self, now)
		}, "believes itself in state 2"},
		{"own incarnation forgotten", func(s *Core, _ time.Time, _ *member) { s.incarnation++ }, "own incarnation"},
		{"name not found", func(s *Core, _ time.Time, b *member) { b.Record().Name = "x" }, "not found by its name"},
		{"metadata too long", func(s *Core, _ time.Time, b *member) { b.Record().Meta = make([]byte, swim.MaxMeta+1) }, "metadata of 513"},
		{"no address", func(s *Core, _ time.Time, b *member) { b.Record().Addr = nil }, "no valid address"},
		{"suspicion without state", func(s *Core, _ time.Time, b *member) {
			editDetails(b, func(r details) details { r.suspicion = &suspicion{}; return r })
		}, "with suspicion true"},
		{"suspicion without deadline", func(s *Core, now time.Time, b *member) {
			s.suspect(now, b, suspectMsg{incarnation: 1, from: "c"})
			s.timers.Remove(&detailsOf(b).suspicion.timer)
		}, "no deadline of its own"},
		{"suspicion too short", func(s *Core, now time.Time, b *member) {
			s.suspect(now, b, suspectMsg{incarnation: 1, from: "c"})
			s.timers.Set(protocolStart, &detailsOf(b).suspicion.timer, now.Add(time.Second))
		}, "not at its deadline"},
		{"suspicion too long", func(s *Core, now time.Time, b *member) {
			s.suspect(now, b, suspectMsg{incarnation: 1, from: "c"})
			s.timers.Set(protocolStart, &detailsOf(b).suspicion.timer, now.Add(time.Hour))
		}, "not at its deadline"},
		{"too many accusers", func(s *Core, now time.Time, b *member) {
			s.suspect(now, b, suspectMsg{incarnation: 1, from: "c"})
			detailsOf(b).suspicion.confirmers = make([]string, 5)
		}, "counts 5 of 0 accusers"},
		{"final probe lost", func(s *Core, now time.Time, b *member) {
			s.suspect(now, b, suspectMsg{incarnation: 1, from: "c"})
			s.startFinalProbe(now, b)
			detailsOf(b).suspicion.finalProbe = &finalProbe{livenessCheck: livenessCheck{member: b}}
		}, "final probe of \"b\" is lost"},
		{"probe without member", func(s *Core, now time.Time, b *member) {
			s.startProbe(now, b)
			editDetails(b, func(r details) details { r.probe = nil; return r })
		}, "has lost its member"},
		{"deadline without reason", func(s *Core, now time.Time, _ *member) {
			s.timers.Set(protocolStart, &deadline.Item[timerHandler]{}, now.Add(time.Hour))
		}, "deadlines for"},
		{"hidden for ever", func(s *Core, _ time.Time, b *member) {
			editDetails(b, func(r details) details { r.hidden = true; return r })
		}, "0 members are held down, 1 are hidden"},
		{"no gossip round", func(s *Core, _ time.Time, _ *member) { s.timers.Remove(&s.rounds[roundGossip]) }, "no gossip round to come"},
		{"streams pile up", func(s *Core, now time.Time, b *member) {
			for range 30 {
				s.dial(now, swim.Dial{Kind: swim.DialHeal, To: b.Endpoint()}, nil)
			}
		}, "streams for"},
		{"looks for one that is here", func(s *Core, now time.Time, b *member) { s.startReconnect(now, b) }, "which is here"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, now := loneCore(nil)
			s.handleAlive(now, testkit.Alive("b", 1, 2))
			s.handleAlive(now, testkit.Alive("c", 1, 3))
			if err := s.CheckAt(now); err != nil {
				t.Fatal(err)
			}
			tt.do(s, now, s.table.Named("b"))
			err := s.CheckAt(now)
			var first *swim.Violation
			if !errors.As(err, &first) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want something about %q", err, tt.want)
			}
		})
	}
}

// TestCheckRestNotices shows that CheckRest finds work that a core must have finished in an idle cluster.
func TestCheckRestNotices(t *testing.T) {
	s, now := loneCore(nil)
	if err := s.CheckRest(); err == nil {
		t.Error("CheckRest passes although updates wait to be gossiped")
	}
	s.ForgetUpdates()
	if err := s.CheckRest(); err != nil {
		t.Error(err)
	}
	s.Ping(now, swim.Endpoint{Name: "b"})
	if err := s.CheckRest(); err == nil {
		t.Error("CheckRest passes although a ping is in flight")
	}
}
