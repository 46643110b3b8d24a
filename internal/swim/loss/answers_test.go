package loss

import (
	"testing"
	"time"
)

func TestSlowAckGivesTCPPingsAnotherChance(t *testing.T) {
	for took, want := range map[time.Duration]int{100 * time.Millisecond: 3, 400 * time.Millisecond: 0} {
		sent := time.Unix(1, 0)
		c := &check{wait: 625 * time.Millisecond, pings: []ping{{sent: sent}}, streamsFailed: 2, dialing: true}
		d := Detector{subjects: []*subject{{check: c}}}
		d.Acked(sent.Add(took), c.first)
		d.Dialed(sent.Add(c.wait), c.first, false)
		if c.streamsFailed != want || c.streamWait() <= 2*took {
			t.Errorf("after an ack of %v, %d failures count, and a TCP ping gets %v", took, c.streamsFailed, c.streamWait())
		}
	}
}
