package core

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wire"
)

const noAck = time.Hour

// floodQueues keeps all forwarding queues full for ten seconds, and returns how many packets each
// target has got in the last five. before runs in each tick. roundTrip says when the ack for the
// nth ping of a forwarding queue comes.
func floodQueues(t *testing.T, before func(*Core, time.Time), roundTrip func(queue uint8, n int) time.Duration) map[swim.Endpoint]int {
	s, now := crowdedCore(31, func(p *swim.Params) { p.ProbeInterval, p.PushPullInterval, p.UserGossip = time.Hour, 0, true })
	now = pass(s, now, time.Minute)
	var full transmit.Backlog
	for i := range full.ForwardBytes {
		full.ForwardBytes[i] = 1 << 20
	}
	tick := s.p.GossipInterval / gossip.ForwardTicks
	ticks, acks, pings, got := int(10*time.Second/tick), map[int][]uint32{}, map[uint8]int{}, map[swim.Endpoint]int{}
	for i := range ticks {
		for _, seq := range acks[i] {
			s.Handle(now, &swim.Message{Type: wire.TypeAck, Ack: wire.Ack{SeqNo: seq}, Received: now})
		}
		before(s, now)
		s.SetBacklog(now, full)
		now = observe(s, now, tick, func(fx *swim.Effects) {
			for _, d := range fx.Datagrams {
				if d.ForwardQueue > 0 && i >= ticks/2 {
					got[d.To]++
				}
				if d.ForwardQueue == 0 || d.Lo == d.Hi {
					continue
				}
				var ping wire.Ping
				if _, err := ping.Decode(fx.Msgs[d.Lo][1:]); err != nil {
					t.Fatal(err)
				}
				pings[d.ForwardQueue]++
				due := i + 1 + int(roundTrip(d.ForwardQueue, pings[d.ForwardQueue])/tick)
				acks[due] = append(acks[due], ping.SeqNo)
			}
		})
	}
	return got
}

func TestForwardingQueuesFollowTheirAcks(t *testing.T) {
	const top, rounds = 600, 75 // packets in five seconds: of one queue at most, and of all rounds
	for name, test := range map[string]struct {
		roundTrip   func(queue uint8, n int) time.Duration
		least, most int // for each forwarding queue
	}{
		"quick acks":            {func(uint8, int) time.Duration { return 0 }, top - 1, top + 1},
		"a long way":            {func(uint8, int) time.Duration { return 100 * time.Millisecond }, top - 1, top + 1},
		"one of ten is lost":    {func(_ uint8, n int) time.Duration { return noAck * time.Duration(n%10/9) }, top * 3 / 4, top},
		"two of three are lost": {func(_ uint8, n int) time.Duration { return noAck * time.Duration(min(1, n%3)) }, 1, rounds / transmit.ForwardQueues},
		"a distant member":      {func(uint8, int) time.Duration { return 300 * time.Millisecond }, top / 2, top},
		"acks become late":      {func(_ uint8, n int) time.Duration { return 300 * time.Millisecond * time.Duration(min(1, n-1)) }, 1, 3},
		"late acks":             {func(uint8, int) time.Duration { return 600 * time.Millisecond }, 1, 3},
		"no acks":               {func(uint8, int) time.Duration { return noAck }, 1, 3},
	} {
		got := slices.Sorted(maps.Values(floodQueues(t, func(*Core, time.Time) {}, test.roundTrip)))
		if len(got) != transmit.ForwardQueues || got[0] < test.least || got[len(got)-1] > test.most {
			t.Errorf("%s: the targets got %v packets, want %d to %d each", name, got, test.least, test.most)
		}
	}
}

func TestSilentMemberStopsOnlyItsOwnForwardingQueue(t *testing.T) {
	got := slices.Sorted(maps.Values(floodQueues(t, func(*Core, time.Time) {}, func(queue uint8, _ int) time.Duration {
		return noAck * time.Duration(queue/transmit.ForwardQueues)
	})))
	if got[0] > 3 || got[1] < 599 {
		t.Errorf("the targets got %v packets", got)
	}
}

func TestForwardingFeedsNoOverload(t *testing.T) {
	for name, trouble := range map[string]func(*Core, time.Time){
		"late probes":       func(s *Core, _ time.Time) { s.health.ObserveLag(time.Second) },
		"bad health":        func(s *Core, _ time.Time) { s.adjustHealth(1) },
		"slow transport":    func(s *Core, now time.Time) { s.WriteWasSlow(now, time.Second) },
		"failing transport": (*Core).WriteFailed,
		"selection":         func(s *Core, _ time.Time) { s.Select(swim.Selection{Preferred: "m1"}) },
	} {
		if got := floodQueues(t, trouble, func(uint8, int) time.Duration { return 0 }); len(got) > 0 {
			t.Errorf("%s: forwarded packets by target = %v, want none", name, got)
		}
	}
}
