package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The program passes a broadcast on in a few rounds that follow one another. In a small cluster these rounds
// must reach every member, even if the transport leaves each of them only one or two packets.
func TestShortRoundsTellAllMembersInTurn(t *testing.T) {
	const others = 7
	for name, congest := range map[string]func(*Core, time.Time){
		"slow":    func(s *Core, now time.Time) { s.WriteWasSlow(now, time.Second) },
		"failing": (*Core).WriteFailed,
	} {
		s, now := crowdedCore(others, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = 0, 0, true })
		now = pass(s, now, time.Minute)
		var told []swim.Endpoint
		for len(told) < 10*others {
			congest(s, now)
			now = observe(s, now, s.p.GossipInterval, func(fx *swim.Effects) {
				for _, d := range fx.Datagrams {
					if !d.OnlyIfHalfFull {
						told = append(told, d.To)
					}
				}
			})
		}
		for i := range len(told) - others {
			members := map[swim.Endpoint]bool{}
			for _, to := range told[i : i+others] {
				members[to] = true
			}
			if len(members) < others {
				t.Errorf("%s: the %d packets from number %d on went to %d members", name, others, i, len(members))
				break
			}
		}
	}
}

// A member that was declared dead by mistake must not miss all broadcasts.
func TestShortRoundsTellTheDead(t *testing.T) {
	s, now := crowdedCore(3, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = 0, 0, true })
	now = pass(s, now, time.Minute)
	s.handleDead(now, &wire.Dead{Incarnation: 1, Node: []byte("m0"), From: []byte("m1")})
	now = pass(s, now, 10*time.Second) // until the updates have been sent
	if state := s.table.Named("m0").State(); state != swim.Dead || s.Queued() > 0 {
		t.Fatalf("m0 is %v, and %d updates wait", state, s.Queued())
	}
	s.WriteWasSlow(now, time.Minute)
	told := 0
	observe(s, now, 15*time.Second, func(fx *swim.Effects) {
		for _, d := range fx.Datagrams {
			if d.To.Name == "m0" && !d.OnlyIfHalfFull {
				told++
			}
		}
	})
	if told == 0 {
		t.Error("m0 got no packet in 75 rounds")
	}
}
