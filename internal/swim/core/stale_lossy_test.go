package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/loss"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover the list that a seed with heavy packet loss gives a joining node.

// becomeLossy makes the core find that it loses most packets. Only m0 answers its pings.
func becomeLossy(s *Core, now time.Time) {
	for _, name := range []string{"m1", "m2", "m3"} {
		s.loss.Probed(now, now, s.table.Named(name), loss.NoAnswer)
	}
	s.loss.Reported(now, s.self, wire.LossReport{Node: "me", By: "m4", Percent: 70})
	s.observeReception(now)
	seq, _ := s.reconcile.Stale.Ask(now, "m0")
	s.reconcile.Stale.Acked(seq)
}

// entryForLoneNode returns what a joining node is told about that member.
func entryForLoneNode(t *testing.T, s *Core, now time.Time, name string) swim.Entry {
	t.Helper()
	for _, e := range s.EntriesForLoneNode(now) {
		if e.Node.Name == name {
			return e
		}
	}
	t.Fatalf("the list lacks %s, want an entry", name)
	return swim.Entry{}
}

// With 70 % loss, eight of ten probes still succeed now and then.
func TestLuckyProbesOfALossySeedHideNoMember(t *testing.T) {
	s, now := crowdedCore(20, nil)
	becomeLossy(s, now)
	for range 10 {
		s.loss.Probed(now, now, s.table.Named("m0"), loss.FirstPing)
	}
	for _, tt := range []struct {
		after time.Duration
		want  swim.State
	}{
		{time.Second, swim.Alive},
		{14 * time.Second, swim.Alive},
		{15 * time.Second, swim.Suspect}, // the loss has ended, so silence counts again
	} {
		s.observeReception(now.Add(tt.after))
		if got := entryForLoneNode(t, s, now.Add(tt.after), "m5").Node.State; got != tt.want {
			t.Errorf("%v after the last sign of loss, a silent member is sent as %v, want %v", tt.after, got, tt.want)
		}
	}
}
