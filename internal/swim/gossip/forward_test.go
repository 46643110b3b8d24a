package gossip

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

func TestForwardingForgetsARoundTripOfLongAgo(t *testing.T) {
	params := swim.LAN()
	now := time.Unix(1_000_000, 0)
	p, rng := NewPacer(&params, nil), rand.New(rand.NewPCG(1, 1))
	m := new(table.Table).Insert(&swim.Record{Node: swim.Node{Name: "b"}}, 1, now)
	flood := func(lasts, roundTrip time.Duration) (window int) {
		for end := now.Add(lasts); now.Before(end); now = now.Add(time.Second) {
			p.backlog.ForwardBytes[transmit.Ring] = 1 << 20
			if seq, ok := p.ForwardPacket(now, transmit.Ring, m, rng); ok {
				p.ForwardAck(now.Add(roundTrip), seq)
			}
		}
		return p.forwardQueues[transmit.Ring].window
	}
	flood(time.Second, time.Millisecond)
	if window := flood(50*time.Second, 300*time.Millisecond); window > 1 {
		t.Errorf("late acks leave a window of %d", window)
	}
	if window := flood(time.Minute, 300*time.Millisecond); window < firstWindow {
		t.Errorf("the window stays at %d", window)
	}
}
