package gossip

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

func TestLaneForgetsARoundTripOfLongAgo(t *testing.T) {
	params := swim.LAN()
	now := time.Unix(1_000_000, 0)
	p, rng := NewPacer(&params, nil), rand.New(rand.NewPCG(1, 1))
	m := new(table.Member)
	for _, roundTrip := range []time.Duration{time.Millisecond, 300 * time.Millisecond} {
		now = now.Add(time.Hour)
		p.backlog.Lanes[transmit.Ring] = 1 << 20
		seq, _ := p.LanePacket(now, transmit.Ring, m, rng)
		p.LaneAck(now.Add(roundTrip), seq)
		if window := p.lanes[transmit.Ring].window; window <= firstWindow {
			t.Errorf("an ack after %v leaves a window of %d", roundTrip, window)
		}
	}
}
