package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A held member that dies in a mass death gets no penalty, and its hold ends.
func TestDeathAmongManyEndsAHold(t *testing.T) {
	s, now := loneCore(nil)
	b := s.table.Insert(&swim.Record{Node: swim.Node{Name: "b"}}, 1, now)
	for range 3 {
		s.countDeath(now, "b", false)
	}
	s.hideIfNeeded(now, b)
	f := s.damping.Of("b")
	if !f.Timer.Scheduled() {
		t.Fatal("b is not held down")
	}
	now = now.Add(time.Minute) // the first deaths are no longer counted together with the next
	for i := range 3 {
		s.countDeath(now, fmt.Sprint(i), false)
	}
	penalty := s.damping.Penalty(now, "b")
	s.countDeath(now, "b", false)
	if f.Timer.Scheduled() || s.damping.Penalty(now, "b") != penalty {
		t.Errorf("b died among many: to be shown %v, penalty %v and then %v", f.Timer.Scheduled(), penalty, s.damping.Penalty(now, "b"))
	}
}

// Without probes, one lost ping would hide a new member for ever.
func TestNewcomersAreNotConfirmedWithoutProbing(t *testing.T) {
	for interval, hidden := range map[time.Duration]bool{0: false, time.Second: true} {
		s, now := loneCore(func(p *swim.Params) { p.ConfirmNewcomers, p.ProbeInterval = true, interval })
		s.handleAlive(now, testkit.Alive("b", 1, 9))
		b := s.table.Named("b")
		if detailsOf(b).hidden != hidden {
			t.Errorf("ProbeInterval %v: hidden: %v", interval, detailsOf(b).hidden)
		}
		pass(s, now, 2*time.Second)
		if interval == 0 && b.State() != swim.Alive {
			t.Error("it was probed")
		}
	}
}

// With Params.FlapHold 0, which a negative Config.FlapHold gives, no member gets a penalty. A member that is held
// already is shown, or loses its penalty when it dies.
func TestDampingCanBeSwitchedOff(t *testing.T) {
	s, now := loneCore(nil)
	for _, name := range []string{"back", "doubted", "dies"} {
		now = now.Add(30 * time.Second) // or they would die together
		for range 3 {
			s.countDeath(now, name, false)
		}
		s.hideIfNeeded(now, s.table.Insert(&swim.Record{Node: swim.Node{Name: name}}, 1, now))
		if s.damping.HeldUntil(name).IsZero() {
			t.Fatalf("%s is not held down", name)
		}
	}
	s.table.Named("doubted").Record().State = swim.Suspect
	hold, off := s.p.FlapHold, s.p
	off.FlapHold = 0
	s.Configure(off)
	s.countDeath(now, "dies", false)
	s.countDeath(now, "new", false)
	if s.damping.Of("dies") != nil || s.damping.Of("new") != nil {
		t.Errorf("held against the dead: %v, %v", s.damping.Of("dies"), s.damping.Of("new"))
	}
	now = now.Add(hold)
	holdTimer{s.damping.Of("back")}.onTimer(s, now)
	holdTimer{s.damping.Of("doubted")}.onTimer(s, now)
	if detailsOf(s.table.Named("back")).hidden || detailsOf(s.table.Named("doubted")).hidden {
		t.Errorf("hidden: %v, %v", detailsOf(s.table.Named("back")).hidden, detailsOf(s.table.Named("doubted")).hidden)
	}
}
