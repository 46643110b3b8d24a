package damping

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// This file tests the penalties of flap damping.

// lonePenalties are those of a node that knows only itself.
func lonePenalties() (Penalties[any], time.Time) {
	now, members := time.Unix(1_800_000_000, 0), new(table.Table)
	members.Insert(&swim.Record{Node: swim.Node{Name: "me"}}, 1, now)
	return New[any](new(swim.LAN()), members), now
}

func TestHoldsGrowAndAreBounded(t *testing.T) {
	s, _ := lonePenalties()
	s.p.FlapHoldMult = 20
	for _, tt := range []struct {
		penalty float64
		want    time.Duration
	}{
		{0, 0}, {1, 0}, {2, 0}, {2.2, 0}, {2.3, 30 * time.Second}, {3, 30 * time.Second}, {4, time.Minute}, {5, 2 * time.Minute},
		{7, 8 * time.Minute}, {8, 10 * time.Minute}, {100, 10 * time.Minute}, {1e9, 10 * time.Minute},
	} {
		if got := s.holdFor(tt.penalty); got != tt.want {
			t.Errorf("penalty %v: held for %v, want %v", tt.penalty, got, tt.want)
		}
	}
}

func TestPenaltyDecays(t *testing.T) {
	s, now := lonePenalties()
	s.Died(now, "b", false, false)
	s.Died(now.Add(flapHalfLife), "b", false, false)
	if got := s.flaps["b"].penaltyAt(now.Add(2 * flapHalfLife)); got != 0.75 {
		t.Errorf("penalty %v, want 0.75", got)
	}
}

// A node that is cut off sees all members die. They get no penalty.
func TestMassDeathsAreNoFlapping(t *testing.T) {
	s, now := lonePenalties()
	for i := range 40 {
		s.table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint(i)}}, 1, now)
	}
	for range 3 {
		for i := range 40 {
			s.Died(now, fmt.Sprint(i), false, false)
		}
		now = now.Add(flapTogether)
	}
	if want := 41 / flapShare; len(s.flaps) != want {
		t.Errorf("%d names have a penalty, want %d", len(s.flaps), want)
	}
}

// Repeated deaths of one member are no mass death, however quickly they follow.
func TestOneThatFlapsQuicklyIsNoMassDeath(t *testing.T) {
	s, now := lonePenalties()
	for range 5 {
		s.Died(now, "b", false, false)
		now = now.Add(time.Second)
	}
	if got := s.flaps["b"].penaltyAt(now); got < 4.9 {
		t.Errorf("penalty %v after five deaths in five seconds", got)
	}
}

// The number of penalties is bounded. The smallest is dropped first, and that of a held member never.
func TestFlapsAreBounded(t *testing.T) {
	s, now := lonePenalties()
	for range 3 {
		s.Died(now, "held", false, false)
	}
	for i := range maxFlaps - 1 {
		s.Died(now.Add(time.Duration(i+1)*flapTogether), fmt.Sprint(i), false, false)
	}
	held := s.Of("held")
	new(deadline.Queue[any]).Set(now, &held.Timer, now.Add(s.Returned(now, held, 1)))
	later := now.Add((maxFlaps + 1) * flapTogether)
	s.Died(later, "new", false, false)
	if len(s.flaps) != maxFlaps {
		t.Errorf("%d names are kept, want %d", len(s.flaps), maxFlaps)
	}
	if s.flaps["new"] == nil {
		t.Error("the newest name is not kept")
	}
	if s.flaps["0"] != nil || s.flaps["1"] == nil {
		t.Errorf(`kept "0": %v, "1": %v; want only the oldest, "0", dropped`, s.flaps["0"] != nil, s.flaps["1"] != nil)
	}
	if s.flaps["held"] == nil {
		t.Error("the name of a held member was dropped")
	}
}
