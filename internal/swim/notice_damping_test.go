package swim

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestHoldsGrowAndAreBounded(t *testing.T) {
	s, _ := loneCore(nil)
	for _, tt := range []struct {
		penalty float64
		want    time.Duration
	}{
		{0, 0}, {1, 0}, {2, 0}, {2.2, 0}, {2.3, 30 * time.Second}, {3, 30 * time.Second}, {4, time.Minute}, {5, 2 * time.Minute},
		{7, 8 * time.Minute}, {8, 10 * time.Minute}, {100, 10 * time.Minute}, {1e9, 10 * time.Minute},
	} {
		if got := s.flapHoldFor(tt.penalty); got != tt.want {
			t.Errorf("penalty %v: held for %v, want %v", tt.penalty, got, tt.want)
		}
	}
}

func TestPenaltyDecays(t *testing.T) {
	s, now := loneCore(nil)
	s.countDeath(now, "b", false)
	s.countDeath(now.Add(flapHalfLife), "b", false)
	if got := s.flaps["b"].penaltyAt(now.Add(2 * flapHalfLife)); got != 0.75 {
		t.Errorf("penalty %v, want 0.75", got)
	}
}

// A node that is cut off sees all members die. They get no penalty.
func TestMassDeathsAreNoFlapping(t *testing.T) {
	s, now := loneCore(nil)
	for i := range 40 {
		s.table.insert(&Record{Node: Node{Name: fmt.Sprint(i)}}, 1, now)
	}
	for range 3 {
		for i := range 40 {
			s.countDeath(now, fmt.Sprint(i), false)
		}
		now = now.Add(flapTogether)
	}
	if want := 41 / flapShare; len(s.flaps) != want {
		t.Errorf("%d names have a penalty, want %d", len(s.flaps), want)
	}
}

// Repeated deaths of one member are no mass death, however quickly they follow.
func TestOneThatFlapsQuicklyIsNoMassDeath(t *testing.T) {
	s, now := loneCore(nil)
	for range 5 {
		s.countDeath(now, "b", false)
		now = now.Add(time.Second)
	}
	if got := s.flaps["b"].penaltyAt(now); got < 4.9 {
		t.Errorf("penalty %v after five deaths in five seconds", got)
	}
}

// A held member that dies in a mass death gets no penalty, and its hold ends.
func TestDeathAmongManyEndsAHold(t *testing.T) {
	s, now := loneCore(nil)
	b := s.table.insert(&Record{Node: Node{Name: "b"}}, 1, now)
	for range 3 {
		s.countDeath(now, "b", false)
	}
	s.hideIfUnproven(now, b)
	f := s.flaps["b"]
	if !f.timer.Scheduled() {
		t.Fatal("b is not held down")
	}
	now = now.Add(flapTogether)
	for i := range 3 {
		s.countDeath(now, fmt.Sprint(i), false)
	}
	penalty := f.penaltyAt(now)
	if s.countDeath(now, "b", false); f.timer.Scheduled() || f.penaltyAt(now) != penalty {
		t.Errorf("b died among many: to be shown %v, penalty %v and then %v", f.timer.Scheduled(), penalty, f.penaltyAt(now))
	}
}

// The number of penalties is bounded. The smallest is dropped first, and that of a held member never.
func TestFlapsAreBounded(t *testing.T) {
	s, now := loneCore(nil)
	for range 3 {
		s.countDeath(now, "held", false)
	}
	for i := range maxFlaps - 1 {
		s.countDeath(now.Add(time.Duration(i+1)*flapTogether), fmt.Sprint(i), false)
	}
	m := s.table.insert(&Record{Node: Node{Name: "held"}}, 1, now)
	s.hideIfUnproven(now, m)
	later := now.Add((maxFlaps + 1) * flapTogether)
	s.countDeath(later, "new", false)
	if len(s.flaps) != maxFlaps || s.flaps["new"] == nil || s.flaps["0"] != nil || s.flaps["1"] == nil || s.flaps["held"] == nil {
		t.Errorf("%d names; new %v, 0 %v, 1 %v, held %v", len(s.flaps), s.flaps["new"], s.flaps["0"], s.flaps["1"], s.flaps["held"])
	}
}

// Without probes, one lost ping would hide a newcomer for ever.
func TestNewcomersAreNotConfirmedWithoutProbing(t *testing.T) {
	for interval, hidden := range map[time.Duration]bool{0: false, time.Second: true} {
		s, now := loneCore(func(p *Params) { p.ConfirmNewcomers, p.ProbeInterval = true, interval })
		s.handleAlive(now, testkit.Alive("b", 1, 9))
		b := s.table.named("b")
		if b.details().hidden != hidden {
			t.Errorf("ProbeInterval %v: hidden: %v", interval, b.details().hidden)
		}
		if pass(s, now, 2*time.Second); interval == 0 && b.node.State != Alive {
			t.Error("it was probed")
		}
	}
}

// With Params.FlapHold 0, which a negative Config.FlapHold gives, no member gets a penalty. A member that is held
// already is shown, or loses its penalty when it dies.
func TestDampingCanBeSwitchedOff(t *testing.T) {
	s, now := loneCore(nil)
	for _, name := range []string{"back", "doubted", "dies"} {
		for range 3 {
			s.burst = deathBurst{}
			s.countDeath(now, name, false)
		}
		s.hideIfUnproven(now, s.table.insert(&Record{Node: Node{Name: name}}, 1, now))
		if s.heldUntil(name).IsZero() {
			t.Fatalf("%s is not held down", name)
		}
	}
	s.table.named("doubted").node.State = Suspect
	hold, off := s.p.FlapHold, s.p
	off.FlapHold = 0
	s.Configure(off)
	s.countDeath(now, "dies", false)
	s.countDeath(now, "new", false)
	if s.flaps["dies"] != nil || s.flaps["new"] != nil {
		t.Errorf("held against the dead: %v, %v", s.flaps["dies"], s.flaps["new"])
	}
	now = now.Add(hold)
	s.holdEnded(now, s.flaps["back"])
	s.holdEnded(now, s.flaps["doubted"])
	if s.table.named("back").details().hidden || s.table.named("doubted").details().hidden {
		t.Errorf("hidden: %v, %v", s.table.named("back").details().hidden, s.table.named("doubted").details().hidden)
	}
}
