package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// X16: a Delegate that is set later makes the core gossip from then on. The round that is
// due at once must not look like a deadline that this process has slept through.
func TestADelegateSetLaterIsNoPause(t *testing.T) {
	s, now := loneCore(nil)
	paused := func(fx *swim.Effects) {
		if n := countTraces(fx, swim.TracePaused); n > 0 {
			t.Errorf("%d pauses of a process that always ran", n)
		}
	}
	now = observe(s, now, 80*time.Minute, paused)
	p := s.p
	p.UserGossip = true
	s.Configure(p)
	s.Expire(now)
	observe(s, now, time.Second, paused)
}

// X54: the timers of every process are some milliseconds late now and then. Tests set intervals that are as short
// as this delay. A crash must still be noticed.
func TestCrashIsNoticedWithIntervalsOfAMillisecond(t *testing.T) {
	s, now := loneCore(func(p *swim.Params) {
		p.ProbeInterval, p.ProbeTimeout, p.GossipInterval = time.Millisecond, time.Millisecond, time.Millisecond
	})
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	start := now
	for s.table.Live() > 1 {
		now = s.NextDeadline().Add(2 * time.Millisecond)
		s.Expire(now)
		if now.Sub(start) > time.Second {
			t.Fatalf("b is still %s after %v", s.table.Named("b").State(), now.Sub(start))
		}
	}
}

// A machine that was suspended often gets its network back some seconds later. Until then this node
// suspects nobody.
func TestNetworkMayReturnAfterAPause(t *testing.T) {
	s, now := crowdedCore(10, nil)
	now = now.Add(time.Hour)
	s.Expire(now)
	observe(s, now, 30*time.Second, func(fx *swim.Effects) {
		for _, e := range fx.Trace {
			if e.Kind == swim.TraceSuspect {
				t.Error("a member is suspected")
			}
		}
	})
}
