package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestWhenASilenceCausesAnEarlyExchange(t *testing.T) {
	overload := func(s *Core, _ time.Time) { s.health.Paused(5 * time.Second) }
	for name, tt := range map[string]struct {
		happens func(*Core, time.Time) // between the silence and the ack
		want    int
	}{
		"a healthy node":     {func(*Core, time.Time) {}, 1},
		"an overloaded node": {overload, 0},
		"a node that was overloaded": {func(s *Core, now time.Time) {
			healthy := s.health
			overload(s, now)
			s.reviewSigns(now)
			s.health = healthy
		}, 0},
		"a node that leaves":         {func(s *Core, _ time.Time) { s.leaving = true }, 0},
		"a member outside the pool":  {func(s *Core, _ time.Time) { s.selection.Pool = map[string]bool{"m0": true} }, 0},
		"a member that is a suspect": {func(s *Core, now time.Time) { suspectAll(s, now, 1) }, 0},
	} {
		s, now := crowdedCore(3, nil)
		s.HasUserState()
		s.observeReception(now)
		now = now.Add(2 * time.Second)
		s.reviewSigns(now)
		tt.happens(s, now)
		s.fx.Reset()
		s.exchangeStateEarly(now, s.table.Named("m1"))
		got := 0
		for _, d := range s.fx.Dials {
			if d.Kind == swim.DialPushPull && d.User && d.To.Name == "m1" {
				got++
			}
		}
		if got != tt.want {
			t.Errorf("%s: %d exchanges of the user state, want %d", name, got, tt.want)
		}
	}
}
