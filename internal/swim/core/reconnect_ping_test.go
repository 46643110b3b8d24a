package core

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// coreThatHasLostB returns a core that has declared b at host 2 dead, and removed it from its list.
// It sends nothing but its attempts to reconnect.
func coreThatHasLostB(foreign bool) (*Core, time.Time) {
	s, now := loneCore(func(p *swim.Params) {
		p.ProbeInterval = 0
		p.GossipInterval = 0
		p.PushPullInterval = 0
		p.ForeignTransport = foreign
	})
	s.handleAlive(now, testkit.Alive("b", 1, 2))
	s.handleDead(now, &wire.Dead{Node: []byte("b"), Incarnation: 1, From: []byte("c")})
	return s, pass(s, now, 5*time.Minute)
}

func TestOnlyAVerifiedLiveSuccessorStopsReconnectPings(t *testing.T) {
	for name, row := range map[string]struct{ unverified, dead, wantPing bool }{
		"a verified":    {},
		"an unverified": {unverified: true, wantPing: true},
		"a dead":        {dead: true, wantPing: true},
	} {
		s, now := coreThatHasLostB(false)
		lost := s.LostMembers()[0]
		s.handleAlive(now, testkit.Alive("successor", 1, 2))
		if row.unverified {
			editDetails(s.table.Named("successor"), func(d details) details {
				d.unverified = true
				return d
			})
		}
		if row.dead {
			s.handleDead(now, &wire.Dead{Node: []byte("successor"), Incarnation: 1, From: []byte("c")})
		}
		now = pass(s, now, 10*time.Second) // a dead message takes effect after a final probe
		if m := s.table.Named("successor"); m == nil || m.Gone() != row.dead {
			t.Fatalf("the successor is %+v, want it listed as %s member", m, name)
		}
		s.sendReconnectPing(now, lost)
		var fx swim.Effects
		take(s, &fx)
		if pinged := len(fx.Datagrams) > 0; pinged != row.wantPing {
			t.Errorf("with %s member at its address, b is pinged: %v, want %v", name, pinged, row.wantPing)
		}
	}
}

func TestOnlyAnAnsweredSearchLeadsToAPushPull(t *testing.T) {
	for name, result := range map[string]dialResult{
		"an answered": dialOK,
		"a failed":    dialFailed,
		"a refused":   dialRefused,
		"a skipped":   dialSkipped,
	} {
		s, now := coreThatHasLostB(true)
		var dials []swim.Dial
		collect := func(fx *swim.Effects) { dials = append(dials, fx.Dials...) }
		now = observe(s, now, time.Minute, collect)
		if len(dials) == 0 || !dials[len(dials)-1].Search {
			t.Fatalf("the dials of a minute are %+v, want a search for b", dials)
		}
		s.endDial(now, dials[len(dials)-1].ID, result)
		observe(s, now, time.Minute, collect)
		got := slices.ContainsFunc(dials, func(d swim.Dial) bool { return d.Kind == swim.DialHeal })
		if want := result == dialOK; got != want {
			t.Errorf("a push/pull follows %s search: %v, want %v", name, got, want)
		}
	}
}
