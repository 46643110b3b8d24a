package swim

import (
	"testing"
	"time"
)

func TestFloodFollowsTheRingAtOneRoundPerInterval(t *testing.T) {
	s, now := crowdedCore(31, func(p *Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = 0, 0, true })
	now = pass(s, now, now.Truncate(patternLasts).Add(6*patternLasts).Sub(now))
	s.SetUserUnsent(s.p.GossipNodes * s.p.PacketRoom)
	packets, told := 0, map[Endpoint]int{}
	const lasts = 2*patternLasts - time.Second
	for range lasts / time.Millisecond {
		s.UserNews(now)
		now = watch(s, now, time.Millisecond, func(fx *Effects) {
			for _, d := range fx.Datagrams {
				packets++
				told[d.To]++
			}
		})
	}
	if len(told) != 2 {
		t.Errorf("want one target for each of two patterns: %v", told)
	}
	if rounds, want := packets/s.p.GossipNodes, int(lasts/s.p.GossipInterval); rounds < want-1 || rounds > want+1 {
		t.Errorf("%d rounds in %d intervals", rounds, want)
	}
}
