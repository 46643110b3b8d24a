package loss

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestSlowAckGivesTCPPingsAnotherChance(t *testing.T) {
	for took, want := range map[time.Duration]int{100 * time.Millisecond: 3, 400 * time.Millisecond: 0} {
		sent := time.Unix(1, 0)
		c := &check{wait: 625 * time.Millisecond, pings: []ping{{sent: sent}}, streamsFailed: 2, dialing: true}
		d := Detector{p: &swim.Params{ProbeInterval: time.Second}, subjects: []*subject{{check: c}}}
		d.Acked(sent.Add(took), c.first)
		d.Dialed(sent.Add(c.wait), c.first, false)
		if c.streamsFailed != want || d.streamWait(c) <= 2*took {
			t.Errorf("after an ack of %v, %d failures count, and a TCP ping gets %v", took, c.streamsFailed, d.streamWait(c))
		}
	}
}
