package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// While all fresh updates fit into one packet, no member gets two packets of a round.
func TestRoundTellsEachOnce(t *testing.T) {
	s, now := crowdedCore(3, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	for i := range 100 {
		now = pass(s, now, time.Minute) // another pattern
		s.handleAlive(now, testkit.Alive("m0", uint32(i+2), 0))
		told := map[swim.Endpoint]bool{}
		for len(told) == 0 {
			now = observe(s, now, time.Millisecond, func(fx *swim.Effects) {
				for _, d := range fx.Datagrams {
					told[d.To] = true
				}
			})
		}
		if len(told) != 3 {
			t.Fatalf("pattern %d: a round of three packets told %d of three others", i, len(told))
		}
	}
}

// The first transmission of each update goes to the same member of the pattern, even if the updates take
// several packets.
func TestFirstTransmissionsFollowThePattern(t *testing.T) {
	s, now := crowdedCore(100, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval = 0, 0 })
	now = pass(s, now, time.Minute)
	for i := range 100 {
		a := testkit.Alive(fmt.Sprint("m", i), 2, byte(i))
		a.Meta = make([]byte, 100)
		s.handleAlive(now, a)
	}
	first, packets := map[string]swim.Endpoint{}, 0
	observe(s, now, time.Second, func(fx *swim.Effects) {
		for _, d := range fx.Datagrams {
			packets++
			for _, msg := range fx.Msgs[d.Lo:d.Hi] {
				var a wire.Alive
				if _, err := a.Decode(msg[1:]); err != nil {
					t.Fatal(err)
				}
				if _, sent := first[string(a.Node)]; !sent {
					first[string(a.Node)] = d.To
				}
			}
		}
	})
	places := map[swim.Endpoint]int{}
	for _, to := range first {
		places[to]++
	}
	if len(first) != 100 || len(places) != 1 || packets < 100 {
		t.Errorf("%d of 100 pieces sent, first to %v, in %d packets", len(first), places, packets)
	}
}

// X43: one member that is gone does not make each packet of gossip read the whole table.
func BenchmarkGossipRound(b *testing.B) {
	for _, absent := range []int{0, 1} {
		b.Run(fmt.Sprint("absent=", absent), func(b *testing.B) {
			s, now := loneCore(func(p *swim.Params) { p.UserGossip = true })
			for i := range 100_000 {
				n := &swim.Record{Node: swim.Node{Name: fmt.Sprint("m", i), Addr: []byte{10, 0, 0, 2}, Port: 7946}}
				if i < absent {
					n.State = swim.Left
				}
				s.table.Insert(n, 1, now)
			}
			var fx swim.Effects
			b.ReportAllocs()
			for b.Loop() {
				now = now.Add(s.p.GossipInterval)
				s.gossipRound(now)
				take(s, &fx)
				fx.Reset()
			}
		})
	}
}

// X47: the quick round and the next two bring user broadcasts to all members of the pattern, even
// without their optional packets. So each member gets a broadcast from several others, whenever they
// began to pass it on.
func TestUserBroadcastsMeetTheWholePattern(t *testing.T) {
	s, now := crowdedCore(31, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = 0, 0, true })
	now = pass(s, now, now.Truncate(gossip.PatternLasts).Add(6*gossip.PatternLasts).Sub(now))
	const broadcasts = 5
	told := map[swim.Endpoint]int{}
	for range broadcasts {
		s.ExpectBroadcasts(now)
		now = observe(s, now, s.p.GossipInterval*5/2, func(fx *swim.Effects) {
			for _, d := range fx.Datagrams {
				if !d.Optional {
					told[d.To]++
				}
			}
		})
		now = pass(s, now, time.Second)
	}
	always := 0
	for _, n := range told {
		always += n / broadcasts
	}
	if always < gossip.MinUserSteps {
		t.Errorf("%d members got every broadcast, want %d: %v", always, gossip.MinUserSteps, told)
	}
}

func TestReceivedBroadcastsGetOneQuickRoundUnlessTheSenderHasToldAll(t *testing.T) {
	for others, want := range map[int]int{2: 0, 3: 0, 4: 3, 31: 3} {
		s, now := crowdedCore(others, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = 0, 0, true })
		now = pass(s, now, time.Minute)
		now = pass(s, now, s.rounds[roundGossip].At().Sub(now)+time.Millisecond)
		s.ReceivedBroadcasts(now)
		packets := 0
		observe(s, now, s.p.GossipInterval/2, func(fx *swim.Effects) { packets += len(fx.Datagrams) })
		if packets != want {
			t.Errorf("%d other members: %d packets before the next regular round, want %d", others, packets, want)
		}
	}
}

// X49: only the first transmissions of updates get packets of their own at once, and fewer of them
// after a refutation. Rounds that ask the Delegate do not expedite the rest.
func TestRepeatsOfUpdatesWait(t *testing.T) {
	for recentRefutation, want := range map[bool]int{false: gossip.FreshPackets, true: gossip.FreshPackets / 2} {
		s, now := crowdedCore(40, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = time.Hour, 0, true })
		now = pass(s, now, time.Minute)
		if recentRefutation {
			s.health.AnySuspicionRefuted(now)
		}
		s.queueAlive(now, s.table.Named("m1"))
		sent := 0
		for _, step := range []struct {
			lasts time.Duration
			sent  int
		}{{10 * time.Millisecond, want}, {time.Second, want}, {10 * time.Second, s.pacer.TransmitLimit()}} {
			now = observe(s, now, step.lasts, func(fx *swim.Effects) { sent += len(fx.Msgs) })
			if sent != step.sent {
				t.Errorf("recent refutation %v: %d transmissions after %v more, want %d", recentRefutation, sent, step.lasts, step.sent)
			}
		}
	}
}
